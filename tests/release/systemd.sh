#!/bin/bash
# In the guest of tests/vm: the installer starts, upgrades and purges the service, systemd-networkd accepts the drop-ins,
# and a build works from a prefix outside /usr.
set -eu
tree=$(cd "$(dirname "$0")/../.." && pwd)
if [ "${1-}" != guest ]; then
    work=$(mktemp -d /var/tmp/orlop-systemd-XXXXXX)
    trap 'rm -rf "$work"' EXIT
    "$tree/deploy/package" --fast --formats archive "$work/job"
    cp "${ORLOP_TEST_IMAGES:-$tree/deploy/images/out}/busybox.tar" "$work/job"
    printf '#!/bin/sh\nORLOP_TEST_PATIENCE=5 exec /tests/release/systemd.sh guest\n' | install /dev/stdin "$work/job/main"
    tar -cf "$work/job.tar" -C "$work" job -C "$tree" tests/lib/expect.sh tests/release/systemd.sh
    "$tree/tests/vm/boot" "$work/disk" "$work/job.tar" "$work/results" 3000 && code=0 || code=$?
    cat "$work/results/main.out"
    exit $code
fi

. "$tree/tests/lib/expect.sh"
PATH=/opt/test/bin:$PATH
installer() { sh /job/install.sh --prefix /opt/test "$@"; }
service_pid() { systemctl show -P MainPID orlop; }
container_pid() { pgrep -fx 'sleep 86400'; }
node_is_up() { orlop node ls | grep -w up; }

installer /job/orlop-*.tar.gz
expect "the unit" enabled "$(systemctl is-enabled orlop)"
wait_until 60 node_is_up || fail "the node is not up"
expect_absent "doctor's errors" ^lacks orlop doctor
orlop image import busybox.tar busybox
mkdir app && cd app
printf 'FROM busybox\nRUN echo built >/file\n' >Dockerfile
echo 'services: {one: {image: built, command: sleep 86400, stop_signal: SIGKILL}}' >compose.yaml
orlop build --network none -t built .
orlop up --wait
service=$(service_pid) container=$(container_pid)

echo "== systemd-networkd with a configuration for every interface"
printf '[Match]\nName=*\n[Network]\nLinkLocalAddressing=no\nAddress=192.0.2.1/32\n' >/etc/systemd/network/50-all.network
ip link add other type veth peer other-peer
ip rule add pref 201 fwmark 1 table 201
# The guest has no udev, and networkd waits for it unless /sys is read-only.
printf '[Service]\nReadOnlyPaths=/sys\n' | install -D -m 644 /dev/stdin /run/systemd/system/systemd-networkd.service.d/test.conf
systemctl daemon-reload
systemctl start systemd-networkd
/lib/systemd/systemd-networkd-wait-online --timeout=300 -i other
expect "Orlop's interfaces" unmanaged "$(networkctl --no-legend list 'ol*' | awk '{print $NF}' | sort -u)"
expect_match "routing rules" '^201:' "$(ip rule)"

echo "== the same archive again, then an upgrade"
installer /job/orlop-*.tar.gz
expect "the service's process" "$service" "$(service_pid)"
echo previous >/opt/test/share/orlop/installed.sha256
installer /job/orlop-*.tar.gz
[ "$(service_pid)" != "$service" ] || fail "the upgrade did not restart the service"
wait_until 60 orlop exec -T one grep built /file || fail "exec fails after the upgrade"
expect "the container's process" "$container" "$(container_pid)"

installer --remove --purge
expect_code 1 container_pid
expect_code 1 pgrep -a orlop
expect_empty files find /opt /etc /var/lib -name '*orlop*'
