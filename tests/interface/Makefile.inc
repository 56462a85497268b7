# tests/interface/: what kernels, programs and scripts written for a release rely on.
