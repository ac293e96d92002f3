name: gate

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The tests take etcd 3.4 from the packages of Debian 12.
    container:
      image: node:26-bookworm
      options: --init --tmpfs /dev/shm:exec,size=10g
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: '1.27'
          cache-dependency-path: test/oracle/*/go.sum
      - run: .ci/install fish lsof strace zsh
      - run: .ci/run

  macos:
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: npm start
      - run: npm test
