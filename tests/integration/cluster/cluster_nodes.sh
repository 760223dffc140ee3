#!/bin/bash
# What a lost machine ran goes on elsewhere, but for what has its data there; a machine that is drained empties itself, and
# one that joins or comes back gets its share when people say so.
. "$(dirname "$0")/../../lib/cluster.sh"
for m in 1 2 3; do machine_on $m; done
machine_boot 1
on 1 orlop init >/dev/null || fail init
token=$(on 1 orlop token create --role node --uses 2 | grep -oE '[^ ]{40,}' | tail -1)
join() { on "$1" orlop join "$(address 1)" --token "$token" >"$test_dir/join$1" 2>&1 || fail "join: $(cat "$test_dir/join$1")"; }
join 2
join 3
up() { [ "$(on 1 orlop node ls --format json | grep -c '"state": *"up"')" = "$1" ]; }
wait_until 20 up 3 || fail "nodes: $(on 1 orlop node ls)"
expect "a rebalance of nothing" "nothing to move" "$(on 1 orlop node rebalance 2>&1)"

cd "$test_dir" || exit 1
cat >compose.yaml <<'Y'
name: a
services:
  web: {image: busybox, init: true, stop_grace_period: 1s, command: [sh, -c, "echo hello; exec sleep 100000"], deploy: {replicas: 6}}
  db:
    image: busybox
    restart: always
    init: true
    stop_grace_period: 1s
    command: [sh, -c, "echo x >>/data/starts; sleep 100000"]
    volumes: [data:/data]
    deploy: {placement: {constraints: [node.hostname == m3]}}
volumes: {data: }
Y
on 1 orlop image import "$images/busybox.tar" busybox >/dev/null || fail import
on 1 orlop up --wait >out 2>&1 || fail "up: $(cat out; on 1 orlop why)"

# at NODE SERVICE: how many of it run there.
at() { on 1 orlop ps --format json | tr -d ' \n' | sed 's/},{/}\n{/g' | grep '"state":"running"' | grep "\"service\":\"$2\"" | grep -c "\"node\":\"$1\""; }
expect "replicas on m1, m2, m3" "2 2 2" "$(at m1 web) $(at m2 web) $(at m3 web)"

# Whatever the machine, it is asked from the first.
has_begun() { on 1 orlop exec db cat /data/starts >out 2>&1 && grep -q x out; } # it runs before it writes
wait_until 20 has_begun || fail "exec on another machine: $(cat out)"
all_said() { [ "$(on 1 orlop logs web 2>/dev/null | grep -c hello)" = 6 ]; }
wait_until 20 all_said || fail "logs of all machines: $(on 1 orlop logs web)"
expect "the volume's machine" m3 "$(on 1 orlop volume ls --format json | tr -d ' \n' | grep -o '"node":"[^"]*"' | cut -d'"' -f4)"

machine_kill 3
elsewhere() { [ $(($(at m1 web) + $(at m2 web))) = 6 ]; }
SECONDS=0
wait_until 30 elsewhere || fail "m3 is dead: $(on 1 orlop ps)"
echo "elsewhere after $SECONDS s"
on 1 orlop why db | grep -q "its node m3 is down, and volume a_data is there" || fail "why db: $(on 1 orlop why db)"
expect_match "the way on" 'If its disk is lost, .*orlop node rm --force m3' "$(on 1 orlop why db)"
for list in "volume ls" volumes; do
    expect_code 0 on 1 orlop $list
    expect_match "$list" "incomplete result: node m3 is down" "$out"
done

machine_boot 3
back() { up 3 && [ "$(at m3 db)" = 1 ]; }
wait_until 30 back || fail "m3 is back: $(on 1 orlop node ls; on 1 orlop ps)"
expect "web on m3" 0 "$(at m3 web)"
on 1 orlop node rebalance >/dev/null || fail rebalance
even() { [ "$(at m1 web) $(at m2 web) $(at m3 web)" = "2 2 2" ] && [ "$(on 1 orlop ps | grep -c web)" = 6 ]; }
wait_until 60 even || fail "rebalance: $(on 1 orlop ps)"
expect_code 0 on 1 orlop logs web # though m3 has forgotten those that were replaced while it was down

expect_code 1 on 1 orlop node drain m3 # at once, not after ten minutes
[[ $out == *"m3 keeps 1 container that cannot move now; the drain continues"* ]] || fail "drain m3: $out"
on 1 orlop node activate m3 || fail activate
on 1 orlop node rebalance >/dev/null || fail rebalance
wait_until 60 even || fail "rebalance: $(on 1 orlop ps)"

on 1 orlop node drain m2 >/dev/null || fail drain
empty() { [ "$(at m2 web)" = 0 ] && elsewhere3; }
elsewhere3() { [ $(($(at m1 web) + $(at m3 web))) = 6 ]; }
wait_until 60 empty || fail "drain: $(on 1 orlop ps)"
