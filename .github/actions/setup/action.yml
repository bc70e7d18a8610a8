name: Set up
description: Adds what the scripts in .ci need to the Go container
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v5
      with:
        node-version: 26
    - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      shell: bash
