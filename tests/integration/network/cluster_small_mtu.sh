#!/bin/bash
# IPv6 between containers works over links with an MTU of 1280, and IPv4 routes follow the MTU of the link.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 2 1
cd "$test_dir" || exit 1
set_mtu() { for m in 1 2; do on $m ip link set eth0 mtu "$1" || fail "cannot set the MTU"; done; }
set_mtu 1280
eventually "mtu 1230" on 1 ip link show olx0
expect_code 0 on 1 orlop image import "$images/busybox.tar" busybox
cat >compose.yaml <<'YAML'
name: shop
services:
  web:
    image: busybox
    command: [sleep, 1d]
    stop_signal: SIGKILL
    deploy: {placement: {constraints: [node.hostname == m1]}}
  db:
    image: busybox
    command: [sh, -c, "head -c 1000000 /dev/zero >/index.html; exec httpd -f -h /"]
    stop_signal: SIGKILL
    networks: {default: {ipv4_address: 10.77.0.10, ipv6_address: "fd00:1::10"}}
    deploy: {placement: {constraints: [node.hostname == m2]}}
networks: {default: {enable_ipv6: true, ipam: {config: [{subnet: 10.77.0.0/24}, {subnet: "fd00:1::/64"}]}}}
YAML
expect_code 0 on 1 orlop up
in_web() { on 1 orlop exec -T web sh -c "$1" </dev/null; }
large_packets_pass() {
    local host
    for host in "[fd00:1::10]" 10.77.0.10 db; do eventually "^1000000$" in_web "timeout 10 wget -qO- 'http://$host/' | wc -c"; done
    eventually " 0% packet loss" in_web "ping -c 1 -W 1 -s 3000 fd00:1::10"
}
# With WireGuard, routes have 80 bytes less.
ipv4_mtu_is() { eventually "mtu lock ($1|$(($1 - 80)))" on 1 ip -4 route show dev olx0; }

case_smallest_link() {
    large_packets_pass
    ipv4_mtu_is 1230
    eventually "^Health: +healthy" on 1 orlop status
}

has_old_routes() { output_matches "mtu lock 1[12]" on 1 ip -4 route show table all dev olx0; }
lacks_old_routes() { ! has_old_routes; }
case_mtu_changes() {
    set_mtu 1300
    ipv4_mtu_is 1250
    set_mtu 1500
    wait_until 60 lacks_old_routes || fail "$(on 1 ip -4 route show table all dev olx0)"
    large_packets_pass
}
run_cases "$@"
