# After a merge: deploys the stack that the repository's variable DEPLOY_STACK names, with the policies.
# The runner must reach the stack's Docker hosts and brokers.
name: deploy
on:
  push:
    branches: [main]
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: deploy
  cancel-in-progress: false # a later merge waits; an update that is killed leaves its lock behind
jobs:
  deploy:
    if: ${{ vars.DEPLOY_STACK != '' }}
    runs-on: [self-hosted, messaging]
    environment: ${{ vars.DEPLOY_STACK }} # it has the secrets, for main alone
    timeout-minutes: 360 # far above the wait for the lock and a rolling restart
    env:
      STACK: ${{ vars.DEPLOY_STACK }}
      DEPLOY_WAIT_SECONDS: ${{ vars.DEPLOY_WAIT_SECONDS }}
      SITE_FILE: ${{ vars.SITE_FILE }}
    steps:
      - uses: actions/checkout@v7
        with:
          ref: main # its newest commit: a run that is repeated must not bring back an older one
          persist-credentials: false
      - run: make .venv/.installed
      - name: deploy
        run: .ci/deploy "$STACK"
        env: # what the backend and the stack's secrets need; docs/pull-requests.md says which
          PULUMI_BACKEND_URL: ${{ secrets.PULUMI_BACKEND_URL }}
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
          PULUMI_ACCESS_TOKEN: ${{ secrets.PULUMI_ACCESS_TOKEN }}
          PGPASSWORD: ${{ secrets.PGPASSWORD }}
          AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
          AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
          AWS_REGION: ${{ secrets.AWS_REGION }}
          AZURE_STORAGE_ACCOUNT: ${{ secrets.AZURE_STORAGE_ACCOUNT }}
          AZURE_STORAGE_KEY: ${{ secrets.AZURE_STORAGE_KEY }}
          AZURE_TENANT_ID: ${{ secrets.AZURE_TENANT_ID }}
          AZURE_CLIENT_ID: ${{ secrets.AZURE_CLIENT_ID }}
          AZURE_CLIENT_SECRET: ${{ secrets.AZURE_CLIENT_SECRET }}
          GOOGLE_CREDENTIALS: ${{ secrets.GOOGLE_CREDENTIALS }}
          VAULT_ADDR: ${{ secrets.VAULT_ADDR }}
          VAULT_TOKEN: ${{ secrets.VAULT_TOKEN }}
