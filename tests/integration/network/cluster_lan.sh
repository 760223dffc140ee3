#!/bin/bash
# macvlan across nodes and restarts, multicast within a network, and that tenants get neither.
# tests/compose compares both with Docker.
. "$(dirname "$0")/../../lib/cluster.sh"
cd "$test_dir" || exit 1
cluster_new 2 1
on 1 orlop image import "$images/busybox.tar" busybox >/dev/null || fail "import"
o() { on 1 orlop "$@" </dev/null; }
box='image: busybox, command: [sleep, inf], stop_signal: SIGKILL'
at() { echo "deploy: {placement: {constraints: [node.hostname == m$1]}}"; }

echo "== macvlan"
lan=(-d macvlan -o parent=eth0 --subnet 192.0.2.0/24 --gateway 192.0.2.254 --ip-range 192.0.2.128/26)
expect_code 0 o network create "${lan[@]}" lan
expect "the driver" macvlan "$(o network ls --format '{{.Driver}}')"
cat >compose.yaml <<END
name: lan
x-box: &box {$box, restart: always, x-orlop: {drain: 0s}}
services:
  fixed: {<<: *box, $(at 1), networks: {lan: {ipv4_address: 192.0.2.100, mac_address: "02:00:00:00:01:00"}}}
  both: {<<: *box, $(at 2), networks: [lan, default]}
  db: {<<: *box, $(at 1)}
  tool: {<<: *box, $(at 1), networks: [lan], profiles: [tools]}
networks: {lan: {external: true}}
END
connected() {
    wait_until 60 busybox ping -c 1 -W 1 192.0.2.100 || fail "$1: the LAN does not reach the container"
    for pair in "fixed both" "both fixed" "both db"; do
        wait_until 60 o exec -T "${pair% *}" ping -c 1 -W 1 "${pair#* }" || fail "$1: no ping: $pair"
    done
}
expect_code 0 o up
connected "at first"
expect_match "a second up" "nothing changed" "$(o up 2>&1)"
expect_code 0 o run --rm -T tool ping -c 1 -W 60 192.0.2.100
expect_code 0 o up --force-recreate fixed
connected "after a replacement"
machine_kill 1 && machine_boot 1
connected "after a power failure"

refused() { # PATTERN KEYS NETWORK [OPTION...]
    echo "{name: bad, services: {a: {$box, $2}}, networks: {default: {$3}}}" >bad.yaml
    expect_match "a refusal" "$1" "$(o "${@:4}" -f bad.yaml up -d 2>&1)"
}
refused "bypass the egress policy" "x-orlop: {egress: [public]}" "name: lan, external: true"
refused "micro-VMs do not support" "isolation: microvm" "name: lan, external: true"
refused "needs the option .parent" "" "driver: macvlan"
refused "needs the subnet" "" "driver: macvlan, driver_opts: {parent: eth0}"
echo "{name: twin, services: {a: {$box, networks: {lan: {ipv4_address: 192.0.2.2}}}}, networks: {lan: {external: true}}}" >twin.yaml
expect_code 0 o -f twin.yaml up -d
names_the_node() { o -f twin.yaml why 2>&1 | grep "192.0.2.2 belongs to node m2"; }
wait_until 60 names_the_node || fail "a node's address: $(o -f twin.yaml why)"
expect_code 0 o -f twin.yaml down
expect_code 0 o tenant create t --isolation container
expect_match "a tenant's network" "must not have a macvlan" "$(o --tenant t network create "${lan[@]}" own 2>&1)"
refused "must not have a macvlan" "" "driver: macvlan, driver_opts: {parent: eth0}, ipam: {config: [{subnet: 198.51.100.0/24}]}" --tenant t
refused "not found" "" "name: lan, external: true" --tenant t
expect_code 0 o down
expect_code 0 o network rm lan

echo "== multicast"
# mdns SENDER RECEIVER...: prints what each receiver gets before a unicast marker. The arguments are process IDs.
mdns() {
    python3 - "$@" <<'END'
import ctypes, os, sys
from socket import *
GROUP, IP_RECVTTL = "224.0.0.251", 12
os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])  # one backlog queue keeps the packets in order
def join(pid):
    assert ctypes.CDLL(None).setns(os.open(f"/proc/{pid}/ns/net", os.O_RDONLY), 0) == 0
    s, probe = socket(type=SOCK_DGRAM), socket(type=SOCK_DGRAM)
    probe.connect((GROUP, 9))
    s.bind(("", 5353))
    s.settimeout(60)
    for option, value in (IP_ADD_MEMBERSHIP, inet_aton(GROUP) + bytes(4)), (IP_RECVTTL, 1), (IP_MULTICAST_TTL, 255):
        s.setsockopt(IPPROTO_IP, option, value)
    return s, probe.getsockname()[0]
(sender, source), *receivers = map(join, sys.argv[1:])
sender.sendto(b"query", (GROUP, 5353))
for s, address in receivers:
    sender.sendto(b"marker", (address, 5353))
    while (message := s.recvmsg(99, 99))[0] != b"marker":
        print(message[3][0] == source, message[1][0][2][0])
print("end")
END
}
delivers() { # COUNT [OPTION...]
    # shellcheck disable=SC2046
    [ "$(mdns $(o "${@:2}" inspect -f '{{.State.Pid}}' $(o "${@:2}" ps -q)))" = "$(yes "True 255" | head -n "$1"; echo end)" ]
}
echo "{name: group, services: {a: {$box, mem_limit: 16m, $(at 1), x-orlop: {drain: 0s}}}}" >compose.yaml
for replicas in 18 2 3; do # 18 need more than the initial rules
    expect_code 0 o up --scale a=$replicas
    wait_until 60 delivers $((replicas - 1)) || fail "multicast among $replicas containers"
done
! grep "ev=net.repair" "$test_dir/1/run/logs/agent.log" | grep -v restored || fail "an update of the rules was rejected"
on 1 nft delete table ip orlop
wait_until 60 delivers 2 || fail "multicast is not restored"
expect_code 0 o --tenant t up --scale a=2
delivers 0 --tenant t || fail "a tenant has multicast"

echo "== a dry run asks the chosen node"
echo "{name: dry, services: {a: {$box, $(at 2), ports: ['192.0.2.1:8080:80']}}}" >compose.yaml
predicts() { grep -Eq "$1" <<<"$(o up --dry-run 2>&1)"; }
wait_until 60 predicts "Error: .*no address 192.0.2.1" || fail "the dry run: $(o up --dry-run 2>&1)"
echo "{name: host, services: {a: {image: busybox, command: [httpd, -f, -p, '8080'], stop_signal: SIGKILL, network_mode: host, $(at 1)}}}" >host.yaml
expect_code 0 o -f host.yaml up
sed -i s/192.0.2.1:// compose.yaml
wait_until 60 predicts "Created on m2: not reachable through node m1, where port 8080/tcp is taken by httpd" ||
    fail "a port on another node: $(o up --dry-run 2>&1)"
machine_kill 2
predicts "Not checked: |Waiting: " || fail "a dry run without its node: $(o up --dry-run 2>&1)"
machine_boot 2
