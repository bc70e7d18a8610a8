# A tag such as v1.2.0 drafts a release. docs/releasing.md describes the secrets.
name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read

jobs:
  plan:
    runs-on: ubuntu-latest
    outputs:
      sections: ${{ steps.list.outputs.sections }}
    steps:
      - uses: actions/checkout@v5
      - name: Check that the tag matches VERSION
        run: test "$GITHUB_REF_NAME" = "v$(cat VERSION)"
      - id: list
        shell: bash
        run: .ci/release --list | jq -Rnr '"sections=\([inputs] - ["build"])"' >>"$GITHUB_OUTPUT"

  test:
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        section: ${{ fromJSON(needs.plan.outputs.sections) }}
    runs-on: ubuntu-latest
    container:
      image: golang:1.26-bookworm
      options: --privileged --init --shm-size 1g
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/release "$SECTION"
        env:
          SECTION: ${{ matrix.section }}

  build:
    needs: test
    runs-on: ubuntu-latest
    container:
      image: golang:1.26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: |
          (umask 077 && printenv PEM_KEY >"$UPDATE_KEY" && printenv PEM_CERT >"$UPDATE_CERT")
          env -u PEM_KEY .ci/release build
        env:
          PEM_KEY: ${{ secrets.UPDATE_KEY }}
          PEM_CERT: ${{ secrets.UPDATE_CERT }}
          UPDATE_KEY: /run/update.key
          UPDATE_CERT: /run/update.crt
          DOWNLOAD_URL: ${{ github.server_url }}/${{ github.repository }}/releases/download/${{ github.ref_name }}
          UPDATE_URL: ${{ github.server_url }}/${{ github.repository }}/releases/latest/download/shoal-{board}.raucb
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: build/release
          compression-level: 0

  draft:
    needs: build
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: release
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." ./*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
