# A tag such as v1.2.0 publishes a release. docs/releasing.md describes the secrets.
name: Release
on:
  push:
    tags: ["v*", "!v*-*"] # a release candidate must not reach APT or the boards
permissions:
  contents: read
concurrency: release

jobs:
  plan:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - name: Check that the tag matches VERSION
        run: test "$GITHUB_REF_NAME" = "v$(cat VERSION)"
      - name: Check that deploy/github/prepare.sh has run
        run: test -n "$URL"
        env:
          URL: ${{ vars.SITE_URL }}

  test:
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        command: [.ci/run, .ci/release packages, ".ci/release image:boot", ".ci/release image:update"]
    runs-on: ubuntu-24.04
    container:
      # Debian 13's QEMU emulates a Pi 4.
      image: golang:1.27-${{ contains(matrix.command, 'image:') && 'trixie' || 'bookworm' }}
      # The package tests run Podman, which cannot enable controllers in Docker's own cgroup namespace.
      options: --privileged --init --shm-size 1g --cgroupns host
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: ${{ matrix.command }}

  build:
    needs: test
    runs-on: ubuntu-24.04
    container:
      image: golang:1.27-trixie
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: |
          (umask 077 && printenv PEM_KEY >"$UPDATE_KEY" && printenv PEM_CERT >"$UPDATE_CERT" && printenv PGP_KEY >"$APT_KEY")
          unset PEM_KEY PGP_KEY
          .ci/release build
          make site
        env:
          PEM_KEY: ${{ secrets.UPDATE_KEY }}
          PEM_CERT: ${{ secrets.UPDATE_CERT }}
          PGP_KEY: ${{ secrets.APT_KEY }}
          APT_KEY: /run/apt.key
          UPDATE_KEY: /run/update.key
          UPDATE_CERT: /run/update.crt
          URL: ${{ vars.SITE_URL }}
          CONTACT: ${{ github.server_url }}/${{ github.repository }}/issues
          # Pages holds at most 1 GB, so the site links to the files of the release.
          DOWNLOAD_URL: ${{ github.server_url }}/${{ github.repository }}/releases/download/${{ github.ref_name }}
          UPDATE_URL: ${{ github.server_url }}/${{ github.repository }}/releases/latest/download/shoal-{board}.raucb
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: build/release
          compression-level: 0
      - uses: actions/upload-pages-artifact@v5
        with:
          path: build/site

  publish:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: build/release
      - run: deploy/github/publish.sh
        env:
          GH_TOKEN: ${{ github.token }}
          URL: ${{ vars.SITE_URL }}

  pages:
    needs: publish
    runs-on: ubuntu-24.04
    environment: github-pages
    permissions:
      pages: write
      id-token: write
    steps:
      - uses: actions/deploy-pages@v5
