#!/bin/bash
# tests/check/manual.sh ORLOP: what the pages name is there (check/pages).
# The newest release of CHANGELOG.md is the version that CMakeLists.txt gives to programs and packages.
set -u
bad=0
tests/check/pages "$1" || bad=1
version=$(sed -n 's/^project(orlop VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt)
changes=$(sed -n 's/^## //p' CHANGELOG.md | head -n 1)
[ "$changes" = "$version" ] || { echo "CHANGELOG.md begins with $changes, CMakeLists.txt says $version: name the next release in both" && bad=1; }
sed -n '/^| feature | Debian/,/^$/p' deploy/manual/install.md | sed '1,2d; $d' | diff - <(deploy/packaging/programs manual) ||
    { echo "the table in install.md differs from that of 'deploy/packaging/programs manual'" && bad=1; }
exit $bad
