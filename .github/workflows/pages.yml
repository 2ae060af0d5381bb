# Publishes the course site on GitHub Pages. Once, choose "GitHub Actions" as the source under Settings > Pages.
name: Pages

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: pages

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    permissions:
      contents: read
      pages: read
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - id: pages
        uses: actions/configure-pages@v6
      - name: Install
        run: |
          python -m pip install -c constraints.txt -e ".[book]"
          sudo apt-get update && sudo apt-get install -y fonts-noto-cjk # for the Chinese book
      - name: Build
        env:
          SITE: ${{ steps.pages.outputs.base_url }}
          REPOSITORY: ${{ github.server_url }}/${{ github.repository }}
        run: >-
          python -m consensus_lab.site "$RUNNER_TEMP/site" --whole --book
          --url "$SITE" --repository "$REPOSITORY.git" --edit "$REPOSITORY/edit/$GITHUB_REF_NAME/"
      - uses: actions/upload-pages-artifact@v5
        with:
          path: ${{ runner.temp }}/site

  publish:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v5
