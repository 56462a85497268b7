# .ci/run has all logic. Each job repeats the stage `test`, which installs and builds what the others use.
name: CI
on: [push, pull_request]
permissions:
  contents: read
jobs:
  stages:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: mambaorg/micromamba:2.3.2-debian12
      # Network namespaces and virtual machines need the privileges, and orphans need an init.
      options: --user root --privileged --init --shm-size 2g
    strategy:
      fail-fast: false
      matrix:
        stages: [lint mutations, tables commands python house clusters libraries machines, asan tsan]
    steps:
      - name: Install git, without which the checkout has no history
        run: apt-get update -qq && apt-get install -qq -y git && git config --global --add safe.directory "$PWD"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: .ci/run test ${{ matrix.stages }}
