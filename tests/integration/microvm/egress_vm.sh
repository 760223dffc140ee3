#!/bin/bash
# The host enforces the egress policy and --bandwidth of a dual-stack micro-VM, and --untrusted refuses emulation.
export ORLOP_TEST_PATIENCE=${ORLOP_TEST_PATIENCE:-5}
. "$(dirname "$0")/../../lib/node.sh"
[ -x /usr/bin/qemu-system-x86_64 ] || { echo "SKIP: there is no qemu-system-x86_64"; exit 77; }
ORLOP_MICROVM_KERNEL=$("$test_root/tests/vm/kernel") || { echo "SKIP: there is no kernel for guests"; exit 77; }
export ORLOP_MICROVM_KERNEL
. "$test_root/tests/lib/internet.sh"
cd "$test_dir" || exit 1
internet_enable_ipv6
ip route add 2a00::/64 via fd77::2
orlop dev --detach --microvm-emulation || fail "dev --microvm-emulation"
import busybox
expect_code 1 orlop tenant create sandbox --untrusted --cpus 0
expect_match "an unlimited quota" "must have a --cpus limit" "$out"
if orlop node inspect "$(orlop node ls -q)" | grep -q '"microvms": *"kvm"'; then
    expect_code 0 orlop tenant create sandbox --untrusted
else
    expect_code 1 orlop tenant create sandbox --untrusted
    expect_match "without KVM" "needs a node with KVM.*emulation is not a security boundary" "$out"
fi

expect_code 0 orlop tenant create acme --isolation microvm --egress api.example.test:80 --bandwidth 200k
echo 'services: {vm: {image: busybox, command: [sleep, 1d], mem_limit: 128m, stop_signal: KILL}}' >compose.yaml
echo 'networks: {default: {enable_ipv6: true}}' >>compose.yaml
app() { orlop --tenant acme -p box "$@"; }
guest() { app exec -T vm "$@"; }
expect_code 0 app up --wait
wait_until 60 guest true || fail "the guest does not start: $(app why)"
expect_code 0 guest wget -qO- http://api.example.test/
for listed in 11.0.0.1 '[2a00::1]'; do expect_code 0 guest wget -qO- "http://$listed/"; done
expect_match "an unlisted IPv6 address" "Connection refused" "$(guest wget -qO- 'http://[2a00::2]/' 2>&1)"
expect_match "an unlisted address" "Connection refused" "$(guest wget -qO- http://192.168.77.2/ 2>&1)"
expect_match "an unlisted name" "bad address" "$(guest wget -qO- http://other.test/ 2>&1)"
! grep other.test "$queries" || fail "a denied query left the node"

# 2,000 KiB at 200 KiB/s, less a burst of 328 KiB.
expect_code 0 guest sh -c 'head -c 2048000 /dev/zero | tr "\0" x >/tmp/body'
began=$SECONDS
expect "the upload" 2048000 "$(guest wget -qO- --post-file /tmp/body http://api.example.test/)"
echo "the upload took $((SECONDS - began)) s"
[ $((SECONDS - began)) -ge 8 ] || fail "the guest sent faster than --bandwidth"
explained() { app why vm | grep 'denied.*192.168.77.2:80/tcp'; }
wait_until 30 explained || fail "why: $(app why vm)"
expect_code 0 app down
node_stop
