name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  check:
    strategy:
      fail-fast: false
      matrix:
        command: [.ci/run, .ci/release vulncheck]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The tests need Debian, root and network namespaces.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init --shm-size 1g
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: ${{ matrix.command }}

  # What a newcomer has: Go, but no root, Node.js, ffmpeg or browser.
  short:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container:
      image: golang:1.27-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: useradd --create-home tester && chown -R tester .
      - run: runuser -u tester -- go test -short ./...
      - name: Check that Linux-only code has build constraints
        run: runuser -u tester -- env GOOS=darwin go vet ./...
