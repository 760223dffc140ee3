#!/bin/bash
# A machine dies: what ran there runs elsewhere, and nothing twice when it comes back. Then all lose their power at once,
# and everything comes back by itself. ORLOP_HEAL_MACHINES (3) with ORLOP_HEAL_TASKS (12) containers each; by hand 5 with 30.
. "$(dirname "$0")/../../lib/cluster.sh"
last=${ORLOP_HEAL_MACHINES:-3} tasks=${ORLOP_HEAL_TASKS:-12}
all=$((last * tasks))
cluster_new "$last"
mkdir "$test_dir/root"
cp "$ORLOP_BUILD"/tests/lib/load{,server} "$test_dir/root" || exit 1
cd "$test_dir" || exit 1
on 1 orlop image import "$test_dir/root" load >/dev/null || fail import
cat >compose.yaml <<YAML
name: a
services:
  web:
    image: load
    command: ["/loadserver", "8000"]
    restart: always
    ports: ["8080:8000"]
    deploy: {replicas: $all}
    healthcheck: {test: [CMD, /load, --count, "1", --clients, "1", "127.0.0.1:8000"], interval: 5s}
    stop_grace_period: 1s
YAML
on 1 orlop up --wait >out 2>&1 || fail "up: $(cat out)"
on_node() { on "$1" orlop ps --status running | grep -c " $2 "; }
# all_run N ASKED NODE...: N of them, all on these nodes.
all_run() {
    local n=0 m asked=$2 want=$1
    for m in "${@:3}"; do n=$((n + $(on_node "$asked" "m$m"))); done
    [ "$n" = "$want" ] && [ "$(on "$asked" orlop ps --status running -q | wc -l)" = "$want" ]
}
expect "containers on machine $last" "$tasks" "$(on_node 1 "m$last")"

now_ms() { echo $((${EPOCHREALTIME/./} / 1000)); }
since=$(now_ms)
machine_kill "$last"
# shellcheck disable=SC2046 # several words
wait_until 60 all_run $all 1 $(seq $((last - 1))) || fail "not all run elsewhere: $(on 1 orlop ps; on 1 orlop node ls)"
# By the cluster's own clock: to kill a machine process by process, and to look, takes a busy computer longer than to heal.
healed=$(on 1 orlop events --no-follow --json | sed -n 's/^{"time_unix_ms":\([0-9]*\),"kind":"task.running",.*/\1/p' | tail -n 1)
echo "$tasks containers run elsewhere after $((healed - since)) ms"
"$ORLOP_BUILD/tests/lib/load" --count 50 --clients 5 "$(address 1):8080" >out 2>&1 || fail "requests failed: $(cat out)"

machine_boot "$last"
wait_until 60 cluster_is "$last" 3 || fail "machine $last is not back: $(on 1 orlop node ls)"
# Processes, not what anybody believes.
servers() { for m in "${machines[@]}"; do as "$m" node_processes; done | xargs -rI{} cat /proc/{}/comm 2>/dev/null | grep -c loadserver; }
one_each() { [ "$(servers)" = $all ]; }
wait_until 30 one_each || fail "$(servers) servers run, not $all"

for ((m = 1; m <= last; m++)); do machine_kill $m; done
for ((m = 1; m <= last; m++)); do machine_on $m; done
since=$(now_ms)
each machine_boot || fail "a machine does not start"
ports=()
for m in "${machines[@]}"; do ports+=("$(address "$m"):8080"); done
# Each machine leads to all of them. Asked first for a few, as looking takes time from those that start.
answer() { "$ORLOP_BUILD/tests/lib/load" --count 10 --clients 5 "${ports[@]}"; }
all_answer() { answer && "$ORLOP_BUILD/tests/lib/load" --count $((10 * all)) --clients 5 --reset "${ports[@]}" | grep " servers=$all "; }
wait_until 60 all_answer || fail "not back after the power cut: $(on 1 orlop ps; on 1 orlop node ls)"
echo "all answer $(($(now_ms) - since)) ms after the machines are there"
wait_until 60 one_each || fail "$(servers) servers run after the power cut, not $all"
