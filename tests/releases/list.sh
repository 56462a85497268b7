# shellcheck shell=sh disable=SC2034
# The releases, oldest first. Sourced.
# Each has its commit, the name of its files here and in tests/interface/releases, and its minor version.
# A release that is being prepared cannot know its commit, and leaves it empty. Whoever fills it in also replaces the
# files in tests/interface/releases, and empties broken_examples.txt.
releases='1d356ee:1d356ee:1
8e393cf:8e393cf:1
9ba0ea7:9ba0ea7:2
d8e72e4d:0.3.0:3
1c363f1e:0.4.0:4
fc462d30:0.5.0:5
471a879f:0.6.0:6
:0.7.0:7'

release_names=$(echo "$releases" | cut -d : -f 2)
last_release=$(echo "$releases" | grep -v '^:' | tail -n 1 | cut -d : -f 1)
last_release_name=$(echo "$releases" | grep -v '^:' | tail -n 1 | cut -d : -f 2)

releases_since() { echo "$release_names" | sed -n "/^$1\$/,\$p"; } # NAME, which is among them
