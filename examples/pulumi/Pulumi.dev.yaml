# For trying only: this is the salt of the empty passphrase, which `pulumi` takes because of the environment.
encryptionsalt: v1:rCA6zNYBdO4=:v1:HZ20tE6SohzbOrW+:UrW6fwnh8r6F+cfkVe13LHFuEz/OUg==
config:
  messaging:environment: dev
