# Every night: is what runs still what the program says? The runner must reach the stack's Docker host and brokers.
# It is off until the repository's variable DRIFT_STACK names a stack.
name: drift
on:
  schedule:
    - cron: "23 4 * * *"
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: drift
jobs:
  drift:
    if: ${{ vars.DRIFT_STACK != '' }}
    runs-on: self-hosted
    # It has the secrets, for the default branch alone. A deployment's environment may wait for an approval.
    environment: ${{ vars.DRIFT_STACK }}-drift
    timeout-minutes: 30
    env:
      STACK: ${{ vars.DRIFT_STACK }}
      # The .site.yaml of the machine that deploys, as a path on the runner, if the stack's file lacks its values.
      SITE_FILE: ${{ vars.SITE_FILE }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: install
        run: python3.14 -m venv .venv && .venv/bin/pip install --quiet -r requirements.txt
      - name: compare
        run: .venv/bin/messaging ci drift --stack "$STACK" --report report.md
        env: # what the backend and the stack's secrets need; the manual says which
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
      - name: report
        if: ${{ !cancelled() }}
        run: |
          [ -s report.md ] || echo "## Drift of \`$STACK\`: ❌ could not be asked" > report.md
          cat report.md >> "$GITHUB_STEP_SUMMARY"
