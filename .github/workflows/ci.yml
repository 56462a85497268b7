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
      - name: Make GCC 16 and CMake 4.4 the defaults, with Debian's headers and libraries
        run: |
          micromamba create -q -y -p /opt/gcc --override-channels -c conda-forge gcc_impl_linux-64=16 gxx_impl_linux-64=16
          micromamba create -q -y -p /opt/cmake --override-channels -c conda-forge cmake=4.4
          for tool in gcc cc g++ c++; do
            printf '#!/bin/sh\nexec /opt/gcc/bin/x86_64-conda-linux-gnu-%s --sysroot=/ "$@"\n' "$tool" >"/usr/local/bin/$tool"
            chmod +x "/usr/local/bin/$tool"
          done
          ln -s /opt/cmake/bin/cmake /usr/local/bin
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: .ci/run test ${{ matrix.stages }}
