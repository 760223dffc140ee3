#!/bin/bash
# tests/release/dependencies.sh [trixie|bookworm]: on a minimal Debian system, `install.sh --dependencies` installs all that a
# build needs. Needs a Debian mirror. ORLOP_RELEASE names a directory of deploy/release; the default is to package the build.
# shellcheck disable=SC2016,SC2154 # for inner shells; variables of tests/lib
if [ "${1-}" != --installed ]; then # the installation needs the network, so it precedes the namespaces
    set -e
    [ "$(id -u)" = 0 ] || { echo "SKIP: needs root" && exit 77; }
    system=${1:-trixie} checkout=$(realpath "$(dirname "$0")/../..") work=$(mktemp -d /var/tmp/orlop-dependencies-XXXXXX)
    trap 'rm -rf --one-file-system "$work"' EXIT
    export ORLOP_BUILD=${ORLOP_BUILD:-$checkout/build/release} release=${ORLOP_RELEASE:-$work/release}
    [ -n "${ORLOP_RELEASE-}" ] || "$checkout/deploy/package" --fast --formats archive "$release"
    mmdebstrap --quiet --variant=apt --include=mount --dpkgopt=force-unsafe-io \
        --customize-hook='cp "$release"/install.sh "$release"/SHA256SUMS "$release"/orlop-[0-9]*-$(dpkg --print-architecture).tar.gz "$1"' \
        --customize-hook='chroot "$1" sh -c "sh install.sh --dependencies --no-start orlop-*.tar.gz"' "$system" "$work/root"
    "$0" --installed "$work/root"
    exit
fi
. "$(dirname "$0")/../lib/node.sh"
root=$2
unset ORLOP_KEEPER
test_cleanup() { [ -z "${namespace-}" ] || { kill "$namespace" && wait "$namespace"; }; }

mkdir -p "$root"/{old,app} "$root$test_dir"
cp /bin/busybox "$root/app"
printf 'FROM scratch\nCOPY busybox /\nRUN ["/busybox", "touch", "/built"]\n' >"$root/app/Dockerfile"
echo 'services: {web: {build: ., command: [/busybox, ls, /built]}}' >"$root/app/compose.yaml"
unshare --mount --propagation private sh -ec 'mount --bind "$1" "$1" && cd "$1"
    for dir in proc sys dev; do mount --rbind /$dir $dir; done
    mount --bind "$2" ".$2" && pivot_root . old && umount -l /old && touch /ready && exec sleep 86400' - "$root" "$test_dir" &
namespace=$!
wait_until 30 test -e "$root/ready" || fail "cannot enter the root"
orlop() { nsenter -t "$namespace" -m /usr/bin/env PATH=/usr/local/bin:/usr/bin:/usr/sbin orlop "$@"; }
node_start

case_build() {
    expect_absent "doctor" '(buildah|crun|ip|netavark|slirp4netns) is not installed' orlop doctor
    expect_output 0 '^/built$' orlop -f /app/compose.yaml run -T --rm web </dev/null
}

# Debian 12's Buildah does not need netavark. Either way, doctor must agree with the build.
case_without_netavark() {
    rm -f "$root/usr/lib/podman/netavark"
    if output_matches 'netavark is not installed' orlop doctor; then
        expect_output 1 'install the package netavark' orlop -f /app/compose.yaml build --no-cache
    else
        expect_code 0 orlop -f /app/compose.yaml build --no-cache
    fi
}

run_cases
