#!/bin/bash
# tests/release/dependencies.sh [trixie|bookworm]: on a minimal Debian system, `install.sh --dependencies` installs all that
# builds, routes and backups need. Needs a Debian mirror. ORLOP_RELEASE names a directory of deploy/release; the default is to package the build.
# shellcheck disable=SC2016,SC2154 # for inner shells; variables of tests/lib
if [ "${1-}" != --installed ]; then # the installation needs the network, so it precedes the namespaces
    set -e
    [ "$(id -u)" = 0 ] || { echo "SKIP: needs root" && exit 77; }
    system=${1:-trixie} checkout=$(realpath "$(dirname "$0")/../..") work=$(mktemp -d /var/tmp/orlop-dependencies-XXXXXX)
    trap 'rm -rf --one-file-system "$work"' EXIT
    export ORLOP_BUILD=${ORLOP_BUILD:-$checkout/build/release} release=${ORLOP_RELEASE:-$work/release}
    [ -n "${ORLOP_RELEASE-}" ] || "$checkout/deploy/package" --fast --formats archive "$release"
    mmdebstrap --quiet --variant=apt --include=mount,systemd --dpkgopt=force-unsafe-io \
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
    expect_match "doctor" '^ok +packages' "$(orlop doctor)"
    expect_output 0 '^/built$' orlop -f /app/compose.yaml run -T --rm web </dev/null
}

case_https_route() {
    expect_empty "the package's service is enabled" find "$root/etc/systemd/system" -name haproxy.service
    expect_code 0 openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=site.test -addext subjectAltName=DNS:site.test \
        -keyout "$root/app/key" -out "$root/app/crt"
    cat >"$root/app/site.yaml" <<'END'
services:
  web:
    build: .
    command: [/busybox, httpd, -f, -h, /data]
    init: true
    volumes: [data:/data]
    x-orlop: {route: [{host: site.test, port: 80, certificate: crt, key: key}]}
volumes: {data: }
secrets: {crt: {file: crt}, key: {file: key}}
END
    expect_code 0 orlop route set --node "$(orlop node ls -q)"
    expect_code 0 orlop -f /app/site.yaml up
    write_page first
    await_page first
}
write_page() { expect_code 0 orlop -p app exec -T web /busybox sh -c "echo $1 >/data/index.html" </dev/null; }
await_page() {
    wait_until 60 output_matches "^$1$" curl -sf --noproxy '*' --cacert "$root/app/crt" --resolve site.test:443:127.0.0.1 https://site.test ||
        fail "the site does not serve '$1': $(orlop route ls)"
}

case_backup_and_restore() {
    echo "a long test passphrase" >"$root/passphrase"
    expect_code 0 orlop backup setup --passphrase-file /passphrase /repository
    expect_code 0 orlop backup run
    write_page second
    await_page second
    expect_code 0 orlop restore app --from latest --yes
    await_page first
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
