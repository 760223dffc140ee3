#!/bin/bash
# cluster_sealed.sh [4|6]: containers on machines that have WireGuard: nothing of what they say is on the cable in plain text.
# With 6 the machines have IPv6 addresses alone. Skipped where the kernel has no WireGuard: tests/vm has one.
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_family=${1-4}
ip link add wg-there type wireguard 2>/dev/null || { echo "SKIP: this kernel has no WireGuard"; exit 77; }
ip link delete wg-there
cluster_new 2 1
# Bytes on the cable: of frames in plain text, and sealed.
nft -f - <<'NFT' || fail "no counters"
table bridge cables {
    counter plain { }
    counter sealed { }
    chain count { type filter hook forward priority 1;
        meta l4proto udp udp dport 7671 counter name plain
        meta l4proto udp udp dport 7672 counter name sealed
    }
}
NFT
packets() { nft list counter bridge cables "$1" | sed -n 's/.*packets \([0-9]*\).*/\1/p'; }

cd "$test_dir" || exit 1
on 1 orlop image import "$images/busybox.tar" busybox >/dev/null || fail import
cat >compose.yaml <<'YAML'
name: a
services:
  web:
    image: busybox
    init: true
    command: ["nc", "-ll", "-p", "80", "-e", "echo", "hello"]
    deploy: {placement: {constraints: [node.hostname == m2]}}
  client:
    image: busybox
    init: true
    command: ["sleep", "infinity"]
    restart: unless-stopped
    deploy: {placement: {constraints: [node.hostname == m1]}}
YAML
[ "$cluster_family" = 4 ] || echo 'networks: {default: {enable_ipv6: true, ipam: {config: [{subnet: "fd00:6::/64"}]}}}' >>compose.yaml
on 1 orlop up --wait >out 2>&1 || fail "up: $(cat out)"
ask() { on 1 orlop exec -T a-client-1 sh -c 'nc -w 20 web 80 </dev/null'; }
answers() { [ "$(ask)" = hello ]; }
wait_until 30 answers || fail "no answer: $(ask 2>&1)"
expect "frames in plain text" 0 "$(packets plain)"
[ "$(packets sealed)" -gt 0 ] || fail "no frames at all"
expect_match "node inspect" "encrypted by WireGuard" "$(on 1 orlop node inspect m2)"

# The key is made once, for root alone, and told nobody.
key=$(sha256sum "$test_dir/1/state/cluster/wireguard.key")
expect "who may read the key" 600 "$(stat -c %a "$test_dir/1/state/cluster/wireguard.key")"
for secret in "$(base64 <"$test_dir/1/state/cluster/wireguard.key")" "$(od -An -tx1 <"$test_dir/1/state/cluster/wireguard.key" | tr -d ' \n')"; do
    ! grep -rqiF -- "$secret" "$test_dir"/[12]/run/logs || fail "the key is in a log"
done
machine_kill 1
machine_boot 1
wait_until 60 cluster_is 2 1 || fail "machine 1 is not back: $(on 1 orlop node ls 2>&1)"
wait_until 30 answers || fail "no answer after a power cut: $(ask 2>&1)"
expect "the key after a power cut" "$key" "$(sha256sum "$test_dir/1/state/cluster/wireguard.key")"
expect "frames in plain text after it" 0 "$(packets plain)"
[ "$cluster_family" = 6 ] || exit 0

# Without Orlop's routes, an established IPv6 flow between containers must not follow the host's default route.
nft 'add rule bridge cables from ip6 daddr fd00:6::/64 counter name plain' || fail "no counter"
web=$(on 1 orlop exec -T a-web-1 ip -6 address | grep -o 'fd00:6:[0-9a-f:]*') || fail "web has no IPv6 address"
client=$(as 1 node_processes | head -n 1)
icmp() { awk -v name="Icmp6$1" '$1 == name {print $2}' "/proc/$client/net/snmp6"; }
icmp_above() { [ "$(icmp "$1")" -gt "$2" ]; }
expect_code 0 on 1 orlop exec -d a-client-1 ping "$web"
wait_until 30 icmp_above InEchoReplies 0 || fail "no response over IPv6"
agent=$(as 1 holder agent)
kill -STOP "$agent" # it would restore them
on 1 sh -ec 'ip -6 route flush table all dev olx0; ip -6 route flush table all type unreachable
    ip -6 route get "$0" | grep -q eth0' "$web" && wait_until 30 icmp_above OutEchos $(($(icmp OutEchos) + 2))
sent=$?
kill -CONT "$agent"
expect "packets were sent without the routes" 0 $sent
expect "unencrypted IPv6 packets" 0 "$(packets plain)"
