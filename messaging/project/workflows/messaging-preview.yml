# What a pull request would do to each stack, judged by the policies, as one comment a stack.
# Everything here runs without a Docker engine and without a running platform.
# It runs the branch's code, so it gets no secret: it compares the branch's plan with that of its base.
name: preview
on:
  pull_request:
permissions:
  contents: read
  pull-requests: write
concurrency:
  group: preview-${{ github.ref }}
  cancel-in-progress: true
jobs:
  preview:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        stack: [dev, prod]
    env:
      STACK: ${{ matrix.stack }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.14"
      - name: install
        run: python3 -m venv .venv && .venv/bin/pip install --quiet -r requirements.txt
      - name: preview and report
        run: .venv/bin/messaging ci preview "origin/$GITHUB_BASE_REF" --stack "$STACK" --report report.md
      # A report that is missing or of another stack must not leave the verdict of an earlier commit in place.
      - name: summary
        if: ${{ !cancelled() }}
        run: |
          mark="<!-- messaging preview-report $STACK -->"
          if [ "$(head -n 1 report.md 2>/dev/null)" != "$mark" ]; then
            printf '%s\n## Preview of `%s`: ❌ could not be previewed\n\nThe log of this run says why.\n' "$mark" "$STACK" > report.md
          fi
          cat report.md >> "$GITHUB_STEP_SUMMARY"
      - name: comment
        if: ${{ !cancelled() && github.event.pull_request.head.repo.full_name == github.repository }}
        env:
          GH_TOKEN: ${{ github.token }}
          NUMBER: ${{ github.event.pull_request.number }}
        run: |
          mark="<!-- messaging preview-report $STACK -->"
          own='.user.login == "github-actions[bot]"'
          known=$(gh api --paginate "repos/$GITHUB_REPOSITORY/issues/$NUMBER/comments" \
            --jq ".[] | select($own and (.body | startswith(\"$mark\"))) | .id" | head -n 1)
          if [ -n "$known" ]; then
            gh api --method PATCH "repos/$GITHUB_REPOSITORY/issues/comments/$known" --field body=@report.md >/dev/null
          else
            gh api --method POST "repos/$GITHUB_REPOSITORY/issues/$NUMBER/comments" --field body=@report.md >/dev/null
          fi
