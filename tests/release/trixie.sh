#!/bin/bash
# tests/release/trixie.sh [DIRECTORY]: deploy/release builds HEAD for amd64 on Debian 13, and states the glibc that the result needs.
# The release runs the shop on Debian 13, and its installer refuses Debian 12. Needs root and the network.
# DIRECTORY keeps the Debian root and its compiler caches for another run.
set -euo pipefail
[ "$(id -u),$(uname -m)" = 0,x86_64 ] || { echo "SKIP: needs root on amd64" && exit 77; }
command -v micromamba >/dev/null || { echo "SKIP: micromamba is not installed" && exit 77; }
tree=$(cd "$(dirname "$0")/../.." && pwd)
toolchain=$("$tree/tests/lib/toolchain")
export PATH=$toolchain/bin:/usr/sbin:/usr/bin:/sbin:/bin
. "$tree/tests/lib/expect.sh"
work=$(mktemp -d /var/tmp/orlop-trixie-XXXXXX)
trap 'rm -rf --one-file-system "$work"' EXIT
root=$(realpath -m "${1:-$work/root}") release=$work/release

make_root() {
    local list file packages
    packages=$(for list in build package kernel; do "$tree/deploy/packaging/programs" expand "$tree/deploy/packages/$list"; done | xargs)
    mkdir "$work/sources"
    for file in /etc/apt/sources.list /etc/apt/sources.list.d/debian.sources; do
        [ ! -s $file ] || sed "s/$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)/trixie/g" $file >"$work/sources/${file##*/}"
    done
    mmdebstrap --quiet --variant=apt --dpkgopt=force-unsafe-io --include="$packages ca-certificates ccache git jq qemu-user" \
        trixie "$root" "$work"/sources/*
    # deploy/release reads apt's sources under their usual names, and reaches them and npm's registry as this machine does.
    rm -f "$root"/etc/apt/sources.list "$root"/etc/apt/sources.list.d/*
    [ ! -e "$work/sources/sources.list" ] || cp "$work/sources/sources.list" "$root/etc/apt"
    [ ! -e "$work/sources/debian.sources" ] || cp "$work/sources/debian.sources" "$root/etc/apt/sources.list.d"
    cp -L --parents /etc/{hosts,resolv.conf,ssl/certs/ca-certificates.crt} "$root"
}

in_root() { # ROOT COMMAND...
    # shellcheck disable=SC2016 # for the inner shell
    unshare --mount --propagation private sh -ec '
        for dir in /proc /dev "$0"; do mount --mkdir --rbind "$dir" "$1$dir"; done
        exec chroot "$@"' "$toolchain" "$@"
}

[ -d "$root" ] || make_root
rm -rf "$root"/{src,release}
git clone --quiet "$tree" "$root/src"
in_root "$root" env -i PATH="$PATH" HOME=/root NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt CMAKE_C_COMPILER_LAUNCHER=ccache \
    CCACHE_BASEDIR=/tmp ORLOP_KERNEL_WORK=/var/cache/kernel /src/deploy/release --arch amd64 /release | tee "$work/output"
mv "$root/release" "$release"

echo "== the stated glibc is the newest that any file needs"
mkdir "$work/files"
tar -C "$work/files" --strip-components=1 -xf "$release"/orlop-[0-9]*-amd64.tar.gz
glibc=$(readelf -V "$work"/files/{bin/orlop,libexec/orlop/orlop-*,lib/orlop/*} | sed -n 's/.*Name: GLIBC_\(2[.0-9]*\).*/\1/p' | sort -V | tail -n 1)
expect_match "the output" "amd64 needs glibc $glibc or later" "$(<"$work/output")"
expect_match BUILDINFO "^glibc-amd64 $glibc$" "$(<"$release/BUILDINFO")"
expect_match "the .deb" "libc6 \(>= $glibc\)" "$(dpkg-deb --field "$release"/orlop_*.deb Depends)"

echo "== Debian 12 is refused"
cp -a "$("$tree/tests/release/fetch" bookworm)" "$work/bookworm"
cp -r "$release" "$work/bookworm"
expect_output 4 "needs glibc $glibc or later, but this host has 2.36" \
    in_root "$work/bookworm" sh -c 'sh /release/install.sh --dependencies /release/orlop-[0-9]*-amd64.tar.gz'
expect_empty "installed files" find "$work/bookworm/usr/local" -type f

ORLOP_RELEASE=$release "$tree/tests/integration/release/release.sh" trixie
