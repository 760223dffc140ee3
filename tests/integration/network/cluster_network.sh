#!/bin/bash
# One network over all machines: a container sees a client's own address, whichever machine was asked; a port of mode host
# answers where its container is, and nowhere else; a program of a machine keeps its port; apps stay apart; who has died is asked on no machine any more.
# A machine that is alone has nothing of it.
. "$(dirname "$0")/../../lib/cluster.sh"
machine_on 4
machine_boot 4
! on 4 ip link show olx0 2>/dev/null || fail "a machine that is alone has an overlay"
expect_absent "a single node's rules for other nodes" 7671 on 4 nft list ruleset
expect_absent "a single node's routing rules for other nodes" 0x4f on 4 ip rule
machine_stop 4
machine_is_clean 4 || exit 1
machine_off 4
cluster_new 3 1

mkdir "$test_dir/root" "$test_dir/b"
cp "$ORLOP_BUILD"/tests/lib/load{,server} "$test_dir/root" || exit 1
cd "$test_dir" || exit 1
on 1 orlop image import "$test_dir/root" load >/dev/null && on 1 orlop image import "$images/busybox.tar" busybox >/dev/null || fail import
cat >compose.yaml <<'YAML'
name: a
services:
  web:
    image: load
    command: ["/loadserver", "80"]
    ports: ["8080:80"]
    restart: "no"
    deploy: {replicas: 3, placement: {max_replicas_per_node: 1}}
  # It answers with the addresses that ask it.
  mirror:
    image: busybox
    init: true
    command: ["nc", "-ll", "-p", "80", "-e", "sh", "-c", "read -r _; cat /proc/net/tcp /proc/net/tcp6"]
    ports: ["8081:80", "8083:80", {target: 80, published: 8082, mode: host}]
    deploy: {placement: {constraints: [node.hostname == m2]}}
YAML
cat >b/compose.yaml <<'YAML'
name: b
services:
  stranger:
    image: busybox
    init: true
    command: ["nc", "-ll", "-p", "80", "-e", "echo", "stranger"]
    ports: [{target: 80, published: 8082, mode: host}] # as mirror has, elsewhere
    deploy: {placement: {constraints: [node.hostname == m3]}}
YAML
# A program of machine 3 has a port that an app publishes.
nsenter --target "${holder_of[3]}" --net busybox nc -ll -p 8083 -e echo program &
program=$!
test_cleanup() { kill $program 2>/dev/null; }
on 1 orlop up --wait >out 2>&1 && (cd b && on 1 orlop up --wait) >>out 2>&1 || fail "up: $(cat out)"

mirror() { echo | busybox nc -w 3 "$(address "$1")" "$2" 2>/dev/null | grep -o FE0200C0: | sort -u; } # 192.0.2.254
for m in 1 2 3; do expect "who asks, by machine $m" FE0200C0: "$(mirror $m 8081)"; done
for m in 1 3; do # by the proxy, which asks in the machine's own name
    expect_match "by a machine's loopback" "0${m}0200C0:" "$(on $m sh -c 'echo | busybox nc -w 3 127.0.0.1 8081')"
done
expect "mode host on its own machine" FE0200C0: "$(mirror 2 8082)"
expect_no_connection busybox nc -w 3 "$(address 1)" 8082
expect "the same port of another machine" stranger "$(echo | busybox nc -w 3 "$(address 3)" 8082)"

expect "its port on another machine" FE0200C0: "$(mirror 1 8083)"
for from in "" "on 3"; do expect "the port of a program, asked ${from:-from outside}" program "$(echo | $from busybox nc -w 3 "$(address 3)" 8083)"; done
says() { on 1 orlop why mirror | grep -q "port 8083/tcp on m3 does not reach the service: a host process is using it"; }
wait_until 20 says || fail "why: $(on 1 orlop why mirror)"
kill $program
ours() { [ "$(mirror 3 8083)" = FE0200C0: ]; }
wait_until 20 ours || fail "machine 3 does not forward the port that is free now"
silent() { ! says; }
wait_until 20 silent || fail "why: $(on 1 orlop why mirror)"

inside() { on 1 orlop exec -T "$1" sh -c "echo | nc -w 3 $2 80 | wc -l"; }
mirror_address=$(on 1 orlop exec -T a-mirror-1 hostname -i)
expect "an app's service, of another app on another machine" 0 "$(inside b-stranger-1 "$mirror_address" 2>/dev/null)"

load() { "$ORLOP_BUILD/tests/lib/load" --count 20 --clients 2 "$(address "$1"):8080" >out 2>&1; }
for m in 1 2 3; do load $m || fail "requests to machine $m failed: $(cat out)"; done
on 1 orlop kill a-web-3 >/dev/null 2>&1 || fail kill
for m in 1 2 3; do
    only_two() { load $m && grep -q 'servers=2 ' out; }
    wait_until 20 only_two || fail "machine $m still asks who has died: $(cat out)"
done
