#!/bin/bash
# The archive, .deb and .rpm of this build have the same files, the SBOM covers the libraries, and lintian accepts the .deb.
set -euo pipefail
tree=$(cd "$(dirname "$0")/../.." && pwd)
. "$tree/tests/lib/expect.sh"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
ORLOP_PACKAGE_REVISION=auto DEBEMAIL=packages@orlop.dev "$tree/deploy/package" --fast --formats archive,deb,rpm "$work"
cd "$work"
sha256sum --quiet -c SHA256SUMS
mkdir archive rpm
tar -C archive --strip-components=1 -xf orlop-*.tar.gz
dpkg-deb -x orlop_*.deb deb
rpm2cpio orlop-*.rpm | (cd rpm && busybox cpio -id && cat >/dev/null)
diff -r archive deb/usr
diff -r archive rpm/usr

for dependency in ca-certificates libnftables; do
    expect_match "the .deb's dependencies" $dependency "$(dpkg-deb -f orlop_*.deb Depends)"
    expect_match "the .rpm's dependencies" $dependency "$(rpm --dbpath "$work/db" -qp --requires orlop-*.rpm)"
done
expect_match "the .deb's recommendations" 'buildah.*haproxy, restic' "$(dpkg-deb -f orlop_*.deb Recommends)"
expect_match "the .rpm's recommendations" '^git-core$' "$(rpm --dbpath "$work/db" -qp --recommends orlop-*.rpm)"

expect "the versions" "$(dpkg-deb -f orlop_*.deb Version)" "$(rpm --dbpath "$work/db" -qp --qf '%{VERSION}-%{RELEASE}' orlop-*.rpm)"
revision() { # the DATES of two libraries
    touch -d "$1" a.so && touch -d "$2" b.so
    SOURCE_DATE_EPOCH=1750000000 PYTHONPATH=$tree/deploy/packaging python3 -B -c \
        'from bundle import Path, package_revision; print(package_revision({Path("a.so"), Path("b.so")}))'
}
for update in 2024-01-02 2026-06-01; do
    dpkg --compare-versions "$(revision $update 2026-01-01)" gt "$(revision 2024-01-01 2026-01-01)" || fail "an update of $update keeps the revision"
done

expect_empty "libraries that must be the host's" find archive/lib -name 'libnft*' -o -name 'libxtables*' -o -name 'libc.so*'
mapfile -t dashboard < <(sed -n 's/^== //p' archive/libexec/orlop/www/licenses.txt)
for package in libssl3 libgnutls30 libarchive-dev libc6-dev preact "${dashboard[@]}"; do # direct, indirect, static and npm
    expect_match "the SBOM" "^$package" "$(jq -r '.packages[].name' orlop-*.spdx.json)"
    grep -q "^==== $package" archive/share/doc/orlop/NOTICES || fail "no notice for $package"
done

# Only these checks apply to a package that bundles its libraries and has the same files on every distribution.
checks=(control-files md5sums scripts systemd documentation/manual files/{permissions,ownership,hierarchy/standard}
    fields/{description,package-relations,required,recommended,unknown,version})
TMPDIR=$work lintian --allow-root --fail-on error,warning --check-part "$(IFS=, && echo "${checks[*]}")" orlop_*.deb
