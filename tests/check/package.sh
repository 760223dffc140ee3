#!/bin/bash
# tests/check/package.sh [FOLDER]: the Debian package of this build is made, and lintian has nothing to say. FOLDER gets it.
set -eu
command -v lintian >/dev/null || { echo "SKIP: lintian is missing: deploy/install-packages package"; exit 77; }
root=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
[ -n "${1-}" ] || export DPKG_DEB_COMPRESSOR_LEVEL=0 # nobody keeps it
DEBFULLNAME=Orlop DEBEMAIL=packages@orlop.dev "$root/deploy/package" "$work"
# libcurl only recommends the CAs, and no registry is trusted without them.
dpkg-deb -f "$work"/orlop_*.deb Depends | grep -qw ca-certificates || { echo "the package does not depend on ca-certificates"; exit 1; }
# lintian sometimes leaves its databases (mldbm-elf-*) behind.
said=$(TMPDIR=$work lintian --allow-root "$work"/orlop_*.deb 2>&1) || said="$said (exit code $?)"
[ -z "$said" ] || { echo "$said"; exit 1; }
[ -z "${1-}" ] || mv "$work"/orlop_*.deb "$1"
