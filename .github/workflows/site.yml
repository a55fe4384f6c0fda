name: site

# Publishes the manual on GitHub Pages. The repository's Pages source must be "GitHub Actions".
on:
  workflow_dispatch:

concurrency: site

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    container:
      image: buildpack-deps:bookworm-scm  # Debian 12 with git
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: ci/site --source "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_SHA"
      - uses: actions/upload-pages-artifact@v3
        with:
          path: build/site

  publish:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 20
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v4
