# The whole soak, once a week and from a new seed. Each part is a job of its own, and its log says how to repeat a failure.
# "Re-run failed jobs" keeps the seed, and resumes each part where it stopped.
name: Soak

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:
    inputs:
      seed:
        description: The seed of all parts. By default, the number of this run of the workflow times 100,000.
        required: false

permissions:
  contents: read

jobs:
  soak:
    strategy:
      fail-fast: false
      matrix:
        part: [servers, ensembles, checker, protocols, grader, boards, screen, site, platforms, releases, rest]
    runs-on: ubuntu-latest
    container:
      image: debian:12 # `.ci/run` installs Debian's packages; Ubuntu has no Chromium or Firefox among its own
      options: --init --shm-size 2g # a process that reaps killed servers, and the shared memory that a browser needs
    timeout-minutes: 350
    env:
      SEED: ${{ inputs.seed || format('{0}00000', github.run_number) }}
      PART: ${{ matrix.part }}
      XDG_CACHE_HOME: /tmp/cache
    steps:
      - name: Install what the next steps need
        run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates curl gcc git libc6-dev zstd
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the tests install earlier releases from the history
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - name: Fetch the results of an earlier attempt
        uses: actions/cache/restore@v6
        with:
          path: /tmp/cache/consensus-lab/soak
          key: soak-${{ github.run_id }}-${{ matrix.part }}-${{ github.run_attempt }}
          restore-keys: soak-${{ github.run_id }}-${{ matrix.part }}-
      - name: Soak
        timeout-minutes: 330 # leaves time to keep the results
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          bash .ci/run soak "$PART"
      - name: Keep the results for the next attempt
        if: ${{ failure() }}
        uses: actions/cache/save@v6
        with:
          path: /tmp/cache/consensus-lab/soak
          key: soak-${{ github.run_id }}-${{ matrix.part }}-${{ github.run_attempt }}
