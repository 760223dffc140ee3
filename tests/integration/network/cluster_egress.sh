#!/bin/bash
# Egress policies on two nodes: the overlay and published ports still work, a worker's denials reach `why`, and a node
# enforces the policy after a reboot without a scheduler.
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 2 1
cd "$test_dir" || exit 1
on 1 orlop image import "$images/busybox.tar" busybox >/dev/null || fail "import"
cat >compose.yaml <<'YAML'
name: box
services:
  near: &base
    image: busybox
    command: [sh, -c, 'wget -qO- http://192.0.2.1:8081/ >/index.html 2>&1; exec httpd -f']
    stop_signal: KILL
    restart: always
    ports: ["8081:80"]
    deploy: {placement: {constraints: [node.hostname == m1]}}
  far:
    <<: *base
    ports: ["8082:80"]
    deploy: {placement: {constraints: [node.hostname == m2]}}
YAML
app() { on 1 orlop --tenant acme "$@"; }
# With a bandwidth limit, TCP between containers does not take the fast path.
expect_code 0 on 1 orlop tenant create acme --isolation container --egress none --bandwidth 10m
expect_code 0 app up --wait
wait_until 30 app exec -T far wget -qO- http://near/ || fail "far does not reach near"
first_request_refused() { curl -fsS -m 5 --noproxy '*' "http://$(address "$1"):8082/" | grep "Connection refused"; }
wait_until 30 first_request_refused 1 || fail "far does not respond through m1"
expect_code 1 app exec -T far wget -qO- http://192.0.2.1:8081/
explained() { app why far | grep 'box-far-1: egress policy denied.*192.0.2.1:8081/tcp'; }
wait_until 30 explained || fail "why: $(app why far)"

machine_kill 1
machine_kill 2
machine_boot 2
wait_until 30 first_request_refused 2 || fail "far does not start with its policy after a reboot"
expect_match "the denial" "counter packets" "$(on 2 nft list set inet orlop egress_denied)"
machine_boot 1
wait_until 30 explained || fail "why, with a new leader: $(app why far)"
expect_code 0 on 1 orlop tenant update acme --egress 192.0.2.1:8081
wait_until 30 app exec -T far timeout 5 wget -qO- http://192.0.2.1:8081/ || fail "the worker keeps the old policy"
