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
      - run: ci/test
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          path: norn/build/ci/*.log
