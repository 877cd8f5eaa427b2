name: One step of CI or of the soak

on:
  workflow_call:
    inputs:
      command:
        type: string
        required: true

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    # The tests need root, namespaces and Debian's packages. Their engines keep images in /tmp, which must not be an overlay.
    container:
      image: buildpack-deps:bookworm
      options: --init --privileged --cgroupns=host --volume /tmp
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          fetch-depth: 0 # the upgrade is tested from the commit of the last release
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
          cache-dependency-path: "**/go.sum"
      - uses: mamba-org/setup-micromamba@v2
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: bash -c "$COMMAND"
        env:
          COMMAND: ${{ inputs.command }}
