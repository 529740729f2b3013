name: CI

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

# A new push to a pull request cancels the run of the previous push.
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    name: .ci/run on Node.js ${{ matrix.node }}
    runs-on: ubuntu-latest
    timeout-minutes: 40
    strategy:
      fail-fast: false
      matrix:
        # The oldest supported release, and the release that the image ships.
        node: [20, 26]
    # .ci/run installs Debian packages as root. The system tests need --privileged to mount disks and to create
    # network namespaces, and --init to reap the children of the processes that they kill.
    container:
      image: node:${{ matrix.node }}-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # The rolling upgrade builds the previous release from the history.
          fetch-depth: 0
      # The checkout belongs to the runner's user, so git would refuse to read it as root.
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      # .ci/run builds nats-server with Go, and installs Helm, SOPS and other programs with micromamba.
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/run

  image:
    name: Build the image
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: docker build --file infra/containers/Containerfile --tag skerry .
      - run: docker run --rm --entrypoint skerry skerry --version
