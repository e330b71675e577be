# Each shard of tests/shards.toml in a job of its own: every night four hours of the proofs that ran longest ago,
# and every week the soak.
name: proofs
on:
  schedule:
    - cron: "17 1 * * *"
    - cron: "47 5 * * 6"
  workflow_dispatch:
    inputs:
      tier:
        type: choice
        options: [proofs, soak]
      only:
        description: names of shards; empty for the next proofs in rotation, or the whole soak
permissions:
  contents: read
env:
  TIER: ${{ inputs.tier || (github.event.schedule == '47 5 * * 6' && 'soak' || 'proofs') }}
jobs:
  table:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      shards: ${{ steps.list.outputs.shards }}
      minutes: ${{ env.TIER == 'soak' && 180 || 60 }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - uses: actions/cache/restore@v6
        with:
          path: build/tests/*.json
          key: results-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: results-
      - id: list
        run: |
          shards=$(python3 -m tests.runner "$TIER" --only "$ONLY" ${MINUTES:+--minutes "$MINUTES"} --list)
          echo "shards=$shards" >> "$GITHUB_OUTPUT"
        env:
          ONLY: ${{ inputs.only }}
          MINUTES: ${{ env.TIER == 'proofs' && !inputs.only && '240' || '' }}
  shard:
    name: ${{ matrix.name }}
    needs: table
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ fromJSON(needs.table.outputs.minutes) }}
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.table.outputs.shards) }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # earlier releases are installed from the history
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - uses: actions/setup-node@v7
        with:
          node-version-file: package.json
          package-manager-cache: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - name: choose a compiler that knows C23
        run: sudo ln -s /usr/bin/gcc-14 /usr/local/bin/gcc
      - name: let root use the checkout
        run: sudo git config --system --add safe.directory '*'
      # sudo passes only the variables that are named: some of its versions ignore -E.
      - run: sudo env "PATH=$PATH" "MESSAGING_IMAGE_SOURCE=$MESSAGING_IMAGE_SOURCE" make "$TIER" ONLY="$SHARD"
        env:
          SHARD: ${{ matrix.name }}
          MESSAGING_IMAGE_SOURCE: ${{ contains(matrix.needs, 'built-images') && 'local' || 'registry' }}
      - uses: actions/upload-artifact@v7
        if: ${{ always() }}
        with:
          name: ${{ matrix.name }}
          path: build/tests
  remember:
    needs: shard
    if: ${{ !cancelled() }}
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/cache@v6 # saves when the job ends
        with:
          path: build/tests/*.json
          key: results-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: results-
      - uses: actions/download-artifact@v8
        with:
          path: build/tests
          merge-multiple: true
