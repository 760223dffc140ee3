#!/bin/bash
# `deploy/release --sources` completes, and its archive has the sources of Orlop, the guest kernel and each bundled LGPL library.
# Arguments are passed to deploy/release.
# Some package caches serve Debian's source index but not its files, so a local repository has a placeholder for each version in that index.
set -euo pipefail
[ "${1-}" = --inside ] || exec unshare --mount --propagation private "$0" --inside "$@"
tree=$(cd "$(dirname "$0")/../.." && pwd)
. "$tree/tests/lib/expect.sh"
work=$(mktemp -d /var/tmp/orlop-sources-XXXXXX)
trap 'rm -rf "$work"' EXIT
mkdir "$work/repository" && cd "$work/repository"

config=$("$tree/deploy/packaging/apt-config" amd64 "$work/apt" deb-src)
# shellcheck disable=SC2016 # apt's format
APT_CONFIG=$config apt-get indextargets --format '$(FILENAME)' 'Identifier: Sources' | xargs /usr/lib/apt/apt-helper cat-file |
    awk 'NR == FNR {wanted[$1]; next} /^Package:/ {name = $2} /^Version:/ && name in wanted {print name, $2}' \
        <(dpkg-query -Wf '${source:Package}\n' 'lib*') - | sort -u | while read -r name version; do
    printf 'Source: %s\nVersion: %s\nBinary: %s\n' "$name" "$version" "$name" >"${name}_${version#*:}.dsc"
done
dpkg-scansources . >Sources
: >Packages
cd "$work"
cp -a /etc/apt etc && mount --bind etc /etc/apt
touch etc/sources.list.d/debian.sources
# apt takes a version from the first repository that has it.
printf 'Types: deb\nURIs: copy:%s\nSuites: ./\nTrusted: yes\n\n' "$work/repository" | cat - etc/sources.list.d/debian.sources >list
mv list etc/sources.list.d/debian.sources

"$tree/deploy/release" --arch amd64 --sources "${@:2}" release
expect_output 0 'sources.tar: OK' env -C release sha256sum -c SHA256SUMS
tar -xf release/orlop-*-sources.tar --one-top-level=sources --strip-components=1
expect_output 0 /deploy/kernel/config tar -tf sources/orlop-*.tar.gz
cmp sources/linux-source-*.tar.xz /usr/src/linux-source-*.tar.xz
for name in glibc gmp gnutls28 libmicrohttpd libseccomp raft; do # static, shared, indirect, and with an epoch
    version=$(sed -n 's/^Version: //p' "sources/$name"_*.dsc)
    grep -qF "source package $name=$version\"" release/*.spdx.json || fail "$name $version is not the bundled version"
done
ls sources
