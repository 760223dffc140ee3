# Sourced by the scripts that write or read the fixture of release $version.
# shellcheck shell=bash disable=SC2154 # variables are shared with the test

# since VERSION: $version is that release or a later one.
since() { printf '%s\n' "$1" "$version" | sort -CV; }
