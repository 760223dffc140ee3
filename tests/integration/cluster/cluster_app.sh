#!/bin/bash
# Three machines from nothing in four commands. Then an app is the whole cluster's: one import, one `up`; what is asked on
# any machine is answered for all; every service reaches every service by name, whatever the node; a published port answers on
# each of them.
. "$(dirname "$0")/../../lib/cluster.sh"
for m in 1 2 3; do machine_on $m; done
on 1 orlop dev --detach >/dev/null || fail "dev --detach"
join=$(on 1 orlop init) || fail "init"
join=$(sed -n 's/^ *orlop \(join .*\)/\1/p' <<<"$join" | tail -n 1) # the last one: for a scheduler
for m in 2 3; do
    on $m bash -c "orlop $join" >"$test_dir/out" 2>&1 || fail "orlop $join on machine $m: $(cat "$test_dir/out")"
done
wait_until 30 cluster_is 3 3 || fail "they are not together: $(on 1 orlop node ls 2>&1)"

cd "$test_dir" || exit 1
on 2 orlop image import "$images/busybox.tar" busybox >/dev/null || fail import
cat >compose.yaml <<'YAML'
name: a
services:
  web:
    image: busybox
    # says its name; a question left unread would end it by a reset
    command: ["nc", "-ll", "-p", "8000", "-e", "sh", "-c", "read -r _; hostname; cat /proc/net/tcp /proc/net/tcp6"]
    ports: ["8080:8000"]
    deploy: {replicas: 3}
    stop_grace_period: 1s
  db:
    image: busybox
    command: ["sh", "-c", "echo begins; exec nc -ll -p 8000 -e sh -c 'read -r _; hostname'"]
    deploy: {mode: global}
    stop_grace_period: 1s
YAML
on 3 orlop up --wait >out 2>&1 || fail "up: $(cat out)"
expect "nodes with a web" "m1 m2 m3" "$(on 1 orlop ps web | grep -o ' m[0-9] ' | sort | xargs)"
for m in 1 2 3; do expect "ps on machine $m" "$(on 1 orlop ps -q | sort)" "$(on $m orlop ps -q | sort)"; done

# Any machine reaches any container.
for m in 1 2 3; do
    for n in 1 2 3; do expect "exec from machine $m" "$(on 1 orlop exec -T a-web-$n hostname)" "$(on $m orlop exec -T a-web-$n hostname)"; done
    all_begin() { [ "$(on $m orlop logs db | grep -c begins)" = 3 ]; } # they run before they say so
    wait_until 20 all_begin || fail "logs from machine $m: $(on $m orlop logs db)"
    expect_match "events from machine $m" 'a-web-3' "$(on $m orlop events --no-follow 2>&1)"
done

# Each container asks both services by name, until all three of each have answered it.
ask() { on 1 orlop exec -T "a-$1" sh -c 'for i in 1 2 3 4 5 6 7 8; do echo | nc "$0" 8000 | head -n 1; done' "$2" >>heard; }
all_answer() { ask "$1" "$2" && [ "$(sort -u heard | wc -l)" = 3 ]; }
for from in web-1 web-2 web-3; do
    for to in web db; do
        : >heard
        wait_until 10 all_answer $from $to || fail "a-$from asks $to; who answers: $(sort heard | uniq -c)"
    done
done

# From outside, at each machine: all three, and they see who asks.
client=$(printf '%02X%02X%02X%02X' 254 2 0 192)
outside() {
    local i
    for i in 1 2 3 4 5 6 7 8; do echo | nc -w 5 "$(address "$1")" 8080 >answer && grep -q "$client:" answer && head -n 1 answer >>heard; done
    [ "$(sort -u heard | wc -l)" = 3 ]
}
for m in 1 2 3; do
    : >heard
    wait_until 10 outside $m || fail "asked at machine $m; who answers: $(sort heard | uniq -c); the last one saw: $(cat answer)"
done
expect_match "why" "3 of 3" "$(on 2 orlop why web)"
