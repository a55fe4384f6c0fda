name: test

on:
  push:
    branches: [main]
  pull_request:

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true

permissions:
  contents: read

# In a directory that the container's root user owns, or git would refuse it.
defaults:
  run:
    working-directory: norn

jobs:
  test:
    name: ${{ matrix.tier }} on ${{ matrix.debian }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - {tier: gate, debian: bookworm}  # Debian 12
          - {tier: quick, debian: trixie}  # Debian 13
    env:
      XDG_CACHE_HOME: /var/cache/norn
      CCACHE_DIR: /var/cache/norn/ccache
      CCACHE_MAXSIZE: 2G
    runs-on: ubuntu-latest
    timeout-minutes: 360
    container:
      image: buildpack-deps:${{ matrix.debian }}-scm  # Debian with git
      options: --privileged --init  # for namespaces, cgroups and io_uring
    steps:
      - uses: actions/checkout@v4
        with:
          path: norn
          fetch-depth: 0  # lint asks the history what changed
          persist-credentials: false
      # The compiler's cache, and the record of the files that clang-tidy has passed.
      - uses: actions/cache/restore@v4
        with:
          path: &caches |
            /var/cache/norn/ccache
            /var/cache/norn/norn-lint
          key: test-${{ matrix.debian }}-${{ github.run_id }}
          restore-keys: test-${{ matrix.debian }}-
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: ci/toolchain
      - run: ci/test --${{ matrix.tier }}
      - if: always()
        uses: actions/cache/save@v4
        with:
          path: *caches
          key: test-${{ matrix.debian }}-${{ github.run_id }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.tier }}
          path: |
            norn/build/ci/*.log
