# shellcheck shell=bash
# Read by .ci/deploy.
# CI systems pass a secret that is not set as an empty variable, which Pulumi and the clouds' libraries would use.
for variable in $(compgen -e | grep -E '^(PULUMI_(BACKEND_URL|ACCESS_TOKEN|CONFIG_PASSPHRASE)|PGPASSWORD|AWS_|AZURE_|GOOGLE_|VAULT_)' || true); do
  [ -n "${!variable}" ] || unset "$variable"
done
