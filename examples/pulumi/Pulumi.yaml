name: shop
description: A Kafka platform with logins, a stream, and an application that writes to it
runtime:
  name: python
  options:
    virtualenv: ../../.venv # elsewhere: a virtual environment with the platform's package
