name: Weekly
on:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:
permissions:
  contents: read

jobs:
  plan:
    runs-on: ubuntu-24.04
    outputs:
      sections: ${{ steps.list.outputs.sections }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        shell: bash
        run: .ci/release --list | jq -Rnr '"sections=\([inputs] - ["build"])"' >>"$GITHUB_OUTPUT"

  test:
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        section: ${{ fromJSON(needs.plan.outputs.sections) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      # The newest Go shows early what it breaks. Debian 13's QEMU emulates a Pi 4.
      image: golang:1-${{ startsWith(matrix.section, 'image:') && 'trixie' || 'bookworm' }}
      # The package tests run Podman, which cannot enable controllers in Docker's own cgroup namespace.
      options: --privileged --init --shm-size 1g --cgroupns host
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
          persist-credentials: false
      - uses: ./.github/actions/setup
      # deps.sh installs MediaMTX and a current ffmpeg with it.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/release "$SECTION"
        env:
          SECTION: ${{ matrix.section }}
