# The development platform holds no secret: this is the salt of the empty passphrase (docs/reference/configuration.md).
encryptionsalt: v1:rCA6zNYBdO4=:v1:HZ20tE6SohzbOrW+:UrW6fwnh8r6F+cfkVe13LHFuEz/OUg==
config:
  messaging:environment: dev
