name: checks

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"

permissions:
  contents: read

jobs:
  readme:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
      - run: go test ./...
        env:
          TESTS: slow

  checks:
    env:
      CHECK: ${{ github.event_name == 'schedule' && 'full' || '' }} # empty: the landing check
    runs-on: ubuntu-latest
    timeout-minutes: 150
    container:
      image: golang:1.27-bookworm # .ci/install needs Debian
      options: --privileged --init # for network namespaces and mounts
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # compat builds earlier commits
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/cache@v6
        with:
          path: |
            /go/pkg/mod
            ~/.cache
            /var/tmp/p2pshare-ci-0
          key: checks-${{ env.CHECK }}-${{ hashFiles('go.sum', '.ci/*') }}
      - run: git config --global --add safe.directory "$PWD"
      - run: .ci/run ${{ env.CHECK }}
