#!/bin/bash
# tests/integration/release/release.sh [glibc-2.34|bookworm|trixie]: the archive and its installer in a bare root, which cannot see the
# checkout. ORLOP_RELEASE names a directory of deploy/release; the default is to package the build.
# shellcheck disable=SC2154 # variables of tests/lib
system=${1:-glibc-2.34}
[ "$(uname -m)" = x86_64 ] || { echo "SKIP: the roots are for amd64" && exit 77; }
base=$("$(dirname "$0")/../../release/fetch" "$system") || exit
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/registry.sh"
unset ORLOP_KEEPER ORLOP_STATE_DIR SSL_CERT_FILE
export ORLOP_DOCKER_API=1
root=$test_dir/root prefix=/opt/orlop
test_cleanup() {
    registry_stop_all
    for pid in ${server-} ${namespace-}; do kill "$pid" && wait "$pid"; done
}

# Red Hat's layout and glibc, with BusyBox and this machine's libnftables.
make_glibc_root() {
    local nftables=/usr/lib/x86_64-linux-gnu/libnftables.so.1 file
    mkdir -p "$root"/usr/{bin,lib,lib64}
    ln -s usr/{bin,lib,lib64} "$root"
    for file in $nftables $(ldd $nftables | grep -o '/[^ ]*'); do cp "$file" "$root/lib64"; done
    cp "$base"/* "$root/lib64"
    cp /bin/{busybox,dash} /usr/bin/flock "$root/bin"
    ln -s dash "$root/bin/sh" # BusyBox's shell would ignore PATH
    chroot "$root" /bin/busybox --install -s /bin
}
if [ "$system" = glibc-2.34 ]; then
    make_glibc_root
    certificates=/etc/pki/tls/certs/ca-bundle.crt
else
    cp -a "$base" "$root"
    certificates=/etc/ssl/certs/ca-certificates.crt
fi
mkdir -p "$root"/{proc,sys,dev,old,run,release,fault,home/ann,var/lib,etc/systemd/system} "$root$test_dir"
chown 1000 "$root/home/ann"
: >"$root/etc/resolv.conf"
registry_ca
install -D "$test_dir/certs/ca.crt" "$root$certificates"
cp -r "$test_root/deploy/examples/shop" "$images"/{nginx,redis,shop-api}.tar "$root"
if [ -n "${ORLOP_RELEASE-}" ]; then
    cp "$ORLOP_RELEASE"/{install.sh,SHA256SUMS,*-linux-amd64.tar.gz,*.x86_64.rpm} "$root/release"
else
    ORLOP_BUILD=$ORLOP_BUILD "$test_root/deploy/package" --fast --formats archive,client,rpm "$root/release" || fail "deploy/package"
fi
archive=/release/$(basename "$root"/release/orlop-[0-9]*.tar.gz)
client=${archive/orlop-/orlop-client-}

# shellcheck disable=SC2016 # for the inner shell
unshare --mount --propagation private sh -ec 'mount --bind "$1" "$1" && cd "$1"
    for dir in proc sys dev; do mount --rbind /$dir $dir; done
    mount --bind "$2" ".$2" && pivot_root . old && umount -l /old && touch /ready && exec sleep 86400' - "$root" "$test_dir" &
namespace=$!
wait_until 30 test -e "$root/ready" || fail "cannot enter the root"
inside() { nsenter -t "$namespace" -m ${user:+-S "$user" -G "$user"} /usr/bin/env PATH=/fault:/usr/bin:/usr/sbin "$@"; }
installer() { inside /bin/sh /release/install.sh --prefix $prefix "$@"; }
orlop() { if [ -e "$root$prefix/bin/orlop" ]; then inside "$prefix/bin/orlop" "$@"; fi; }
refuses() { # CODE PATTERN ARGUMENTS...
    expect_code "$1" installer "${@:3}"
    expect_match "install.sh ${*:3}" "$2" "$out"
}
checksum() { sha256sum <"$root$1" | cut -d ' ' -f 1; }
shop_responds() { curl -fsS --max-time 20 http://127.0.0.1:8080/api/ | grep visits; }

echo "== the client, without root"
user=1000 expect_code 0 inside HOME=/home/ann /bin/sh /release/install.sh "$client"
user=1000 expect_code 0 inside /home/ann/.local/bin/orlop -f /shop/compose.yaml config
user=1000 refuses 7 "run as root" "$archive"
user=1000 expect_code 0 inside HOME=/home/ann /bin/sh /home/ann/.local/share/orlop/install.sh --remove
expect_empty "the client's files" find "$root/home" -type f

echo "== bad input installs nothing"
refuses 2 "needs a value" --sha256
refuses 2 Usage --purge
refuses 1 "not installed" --remove
refuses 1 "cannot read missing" /missing
refuses 3 "put SHA256SUMS beside it" /shop-api.tar
refuses 3 "wrong checksum" --sha256 "$(checksum "$archive")" "$client"
head -c 100000 "$root$archive" >"$root/release/cut.tar.gz"
refuses 3 "does not list it" /release/cut.tar.gz
printf '\xef\xbb\xbf%s *cut.tar.gz\r\n' "$(checksum /release/cut.tar.gz)" >>"$root/release/SHA256SUMS"
refuses 1 "cannot unpack" /release/cut.tar.gz
echo machine=aarch64 | install -D /dev/stdin "$root/arm/share/orlop/release"
tar -C "$root" -czf "$root/arm.tar.gz" arm
refuses 4 "is for Linux aarch64" --sha256 "$(checksum /arm.tar.gz)" /arm.tar.gz
expect_empty "files after the refusals" ls -A "$root$prefix"

echo "== install from a URL, and run the shop"
cp /bin/busybox "$root/fault/wget"
busybox httpd -f -p 127.0.0.1:8000 -h "$root/release" &
server=$!
url=http://127.0.0.1:8000/${archive##*/}
wait_until 30 curl -fI "$url" || fail "no web server"
refuses 3 "cannot be trusted" "$url"
expect_code 0 installer --sha256 "$(checksum "$archive")" "$url"
expect_match "the unit" "=$prefix/libexec/orlop/orlop-keeper anchor $prefix/bin/orlop" "$(<"$root/etc/systemd/system/orlop.service")"
refuses 1 "has a node's installation" "$client"
expect_absent "doctor's errors" '^lacks +(kernel|packages)|CA bundle' orlop doctor
node_start
for image in nginx redis shop-api; do expect_code 0 orlop image import /$image.tar $image; done
expect_code 0 orlop -f /shop/compose.yaml up --wait
wait_until 30 shop_responds || fail "the shop does not respond"
expect exec PONG "$(orlop -p shop exec -T redis redis-cli ping)"
expect "the Docker API" OK "$(curl -fsS --unix-socket "$ORLOP_RUN_DIR/docker.sock" http://localhost/_ping)"

echo "== HTTPS with $certificates"
ip addr add 10.77.0.1/32 dev lo # loopback registries need no certificate
registry_address=10.77.0.1 registry_start registry 5000 tls
expect_code 0 orlop image import /shop-api.tar 10.77.0.1:5000/api
expect_code 0 orlop push 10.77.0.1:5000/api
expect_code 0 orlop image rm 10.77.0.1:5000/api
expect_code 0 orlop pull 10.77.0.1:5000/api
registry_stop registry
ip addr del 10.77.0.1/32 dev lo
conntrack -D -s 10.77.0.1 >/dev/null 2>&1

echo "== an upgrade that is killed completes when it is repeated"
pids() { orlop -p shop ps --format json | grep -o '"pid": *[0-9]*' | sort; }
before=$(pids)
expect containers 5 "$(wc -l <<<"$before")"
echo previous | tee "$root$prefix"/{share/orlop/installed.sha256,lib/orlop/obsolete.so,lib/orlop/foreign} >/dev/null
echo ./lib/orlop/obsolete.so >>"$root$prefix/share/orlop/installed.files"
# shellcheck disable=SC2016 # for that script
printf '#!/bin/sh\ncase $* in */libexec/*) kill -9 0 ;; esac\nexec /bin/mkdir "$@"\n' | install /dev/stdin "$root/fault/mkdir"
expect_code 137 inside setsid /bin/sh /release/install.sh --prefix $prefix "$archive"
[ ! -e "$root$prefix/share/orlop/installed.sha256" ] || fail "the interrupted upgrade counts as complete"
rm "$root/fault/mkdir"
expect_code 0 installer "$archive"
[ ! -e "$root$prefix/lib/orlop/obsolete.so" ] || fail "a file of the previous release remains"
expect_code 0 orlop dev --stop --keep
node_start
wait_until 30 shop_responds || fail "the shop does not respond after the upgrade"
same_containers() { [ "$(pids)" = "$before" ]; }
wait_until 30 same_containers || fail "the containers were restarted"

echo "== remove"
mapfile -t cgroups < <(node_cgroups -type d)
[ ${#cgroups[@]} != 0 ] || fail "cannot find the node's cgroups"
expect_code 0 installer --remove
expect_empty "the containers' cgroups" existing "${cgroups[@]}"
expect files "$root$prefix/lib/orlop/foreign" "$(find "$root$prefix" -type f && find "$root/etc" -name '*orlop*')"
[ -n "$(ls "$root/var/lib/orlop/volumes")" ] || fail "the volumes were deleted"
[ "$system" = glibc-2.34 ] || exit 0

echo "== --dependencies and --microvm, with a mock package manager"
prefix=/usr/local
mock() { printf '#!/bin/sh\necho "%s $*" >>/calls\n%s\n' "$1" "${2-}" | install /dev/stdin "$root/fault/$1"; }
install_node() { : >"$root/calls" && expect_code 0 installer "$@" "$archive"; }
refuses 4 "yourself: .*buildah.*haproxy restic" --dependencies "$archive"
mock systemctl
mock dnf 'case $* in *haproxy*) cp /fault/systemctl /fault/haproxy ;; esac'
sed -i /orlop-kernel/d "$root/release/SHA256SUMS"
refuses 3 "must list one guest kernel" --microvm "$archive"
kernel=lib/orlop/kernel/boot/vmlinuz-1 kernel_archive=orlop-kernel_1_amd64.tar.gz
echo kernel | install -D /dev/stdin "$root/kernel/usr/$kernel"
tar -C "$root/kernel" -czf "$root/$kernel_archive" usr/lib/orlop/kernel
echo "$(checksum /$kernel_archive)  $kernel_archive" >>"$root/release/SHA256SUMS"
echo damaged >"$root/release/$kernel_archive"
refuses 3 "wrong checksum: orlop-kernel" --microvm "$archive"
mv "$root/$kernel_archive" "$root/release"
install_node --microvm
expect_match "packages that dnf skips" "warning: no enabled repository has .*restic" "$out"
expect_match "packages" "^dnf .*git-core haproxy restic.*qemu" "$(<"$root/calls")"
expect_match "a new HAProxy" "disable haproxy" "$(<"$root/calls")"
install_node --dependencies
expect_absent "the host's HAProxy" 'haproxy|qemu' cat "$root/calls"
rm "$root/fault/haproxy" "$root$prefix/share/orlop/installed.sha256"
install -D /dev/null "$root/etc/haproxy/haproxy.cfg"
mock dnf 'exit 1'
install_node --dependencies
expect_match "an upgrade without a mirror" "warning: cannot install" "$out"
expect_absent "the host's HAProxy outside PATH" haproxy cat "$root/calls"
expect "the guest kernel after an upgrade" kernel "$(<"$root$prefix/$kernel")"
expect_code 0 installer --remove
rm "$root"/fault/{dnf,systemctl}

echo "== the .rpm takes over the state"
prefix=/usr
# --nodeps: the root has glibc and libnftables, but no package database.
expect_code 0 rpm --root "$root" --install --nodeps "$root"/release/*.rpm
expect_code 0 rpm --root "$root" --verify --nodeps --nouser --nogroup orlop
node_start
expect_code 0 orlop -f /shop/compose.yaml up --wait
wait_until 30 shop_responds || fail "the shop does not respond with the .rpm"
node_stop
expect_code 0 rpm --root "$root" --erase orlop
expect_empty "files of the .rpm" find "$root/usr" -name '*orlop*'
