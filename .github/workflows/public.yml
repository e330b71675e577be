# Public images and Pulumi's official plugins, which no other job uses on purpose: every week, and where a pin changes.
name: public
on:
  schedule:
    - cron: "41 3 * * 1"
  workflow_dispatch:
  pull_request:
    paths: [.ci/preview, .ci/public, images/registry.yaml, requirements.lock]
permissions:
  contents: read
concurrency:
  group: public-${{ github.ref }}
  cancel-in-progress: true
jobs:
  public:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: sudo -E make public
      - name: report
        if: ${{ !cancelled() }}
        run: cat build/public/report.md >> "$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v4
        if: ${{ failure() }}
        with:
          name: logs
          path: build/public
