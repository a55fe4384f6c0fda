name: nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

concurrency: nightly

permissions:
  contents: read

# In a directory that the container's root user owns, or git would refuse it.
defaults:
  run:
    working-directory: norn

jobs:
  nightly:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    container:
      image: buildpack-deps:bookworm-scm  # Debian 12 with git
      options: --privileged --init  # for namespaces, cgroups and io_uring
    steps:
      - uses: actions/checkout@v4
        with:
          path: norn
          fetch-depth: 0  # the engines of earlier releases are built from the history
          persist-credentials: false
      # With these files a night begins with the pieces that have waited longest, and plays new seeds.
      - uses: actions/cache/restore@v4
        with:
          path: &progress |
            norn/build/nightly/done.json
            norn/build/nightly/played.txt
          key: nightly-${{ github.run_id }}
          restore-keys: nightly-
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: ci/toolchain
      - run: ci/nightly --for 5h
      - if: always()
        uses: actions/cache/save@v4
        with:
          path: *progress
          key: nightly-${{ github.run_id }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: findings
          path: |
            norn/build/nightly/logs
            norn/build/nightly/explored
            norn/build/nightly/*/result.json
            norn/build/ci/*_fuzz-*
