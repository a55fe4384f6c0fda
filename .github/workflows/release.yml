name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

# In a directory that the container's root user owns, or git would refuse it.
defaults:
  run:
    working-directory: norn

jobs:
  release:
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
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: ci/toolchain
      - run: ci/test --full
      - run: ci/release --tag "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v4
        with:
          name: norn-${{ github.ref_name }}
          path: norn/build/artifacts
          if-no-files-found: error
