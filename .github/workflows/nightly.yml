name: nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    strategy:
      fail-fast: false
      matrix:
        script:
          - test:full -- unit static release
          - test:full -- fuzz
          - test:full -- crash hostile
          - test:full -- oracle --shard 1/2
          - test:full -- oracle --shard 2/2
          - test:full -- doctor
          - test:search -- --minutes 30
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    # The image is built from the packages of Debian 12, and some tests mount file systems.
    container:
      image: node:26-bookworm
      options: --init --privileged --tmpfs /dev/shm:exec,size=10g
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: '1.27'
          cache-dependency-path: test/oracle/*/go.sum
      - run: .ci/install fish lsof strace zsh
      - run: npm run ${{ matrix.script }}
