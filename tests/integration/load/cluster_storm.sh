#!/bin/bash
# Four machines, and a client for each service at a fixed rate, while things happen at random: services are scaled, machines
# drained, schedulers, agents and keepers killed. No request fails. Then a machine loses its power, again and again: once the
# others know, nothing fails either; what fails before is counted.
# ORLOP_STORM_SECONDS (10) of the first kind, ORLOP_STORM_KILLS (1) of the second; ten minutes by hand: 500 and 5.
# ORLOP_STORM_SEED plays the same again, as far as the machine is as busy.
. "$(dirname "$0")/../../lib/cluster.sh"
seconds=${ORLOP_STORM_SECONDS:-10} kills=${ORLOP_STORM_KILLS:-1} load=$ORLOP_BUILD/tests/lib/load
# An agent must be back within its lease of 5 s, or its machine is taken for dead and requests fail rightly: on a machine with other
# work it may not be. So the short form leaves agents alone.
roles=(scheduler keeper)
[ "$seconds" -lt 60 ] || roles+=(agent)
RANDOM=${ORLOP_STORM_SEED:=$((RANDOM + 1))}
echo "ORLOP_STORM_SEED=$ORLOP_STORM_SEED"
cluster_new 4
mkdir "$test_dir/root"
cp "$load"{,server} "$test_dir/root" || exit 1
cd "$test_dir" || exit 1
on 1 orlop image import "$test_dir/root" load >/dev/null || fail import
service() {
    cat <<YAML
  $1:
    image: load
    command: ["/loadserver", "8000"]
    ports: ["$2:8000"]
    restart: always
    deploy: {replicas: 4}
    healthcheck:
      test: ["CMD", "/load", "--count", "1", "--clients", "1", "127.0.0.1:8000"]
      interval: 30s
      start_period: 30s
      start_interval: 200ms
YAML
}
{ printf 'name: a\nservices:\n'; service web 8080; service api 8081; } >compose.yaml
on 1 orlop up --wait >out 2>&1 || fail "up: $(cat out)"

# By machines 1 and 2, which keep their power.
clients_start() {
    clients=()
    for port in 8080 8081; do
        "$load" --rate 30 --delay-ms 20 --timeout-ms 3000 "$(address 1):$port" "$(address 2):$port" >"said$port" 2>"said$port.err" &
        clients+=($!)
    done
}
# clients_end: 0 when nothing failed
clients_end() {
    local c code=0
    kill "${clients[@]}"
    for c in "${clients[@]}"; do wait "$c" || code=1; done
    clients=()
    return $code
}
test_cleanup() { [ -z "${clients[*]}" ] || kill "${clients[@]}" 2>/dev/null; }

happen() {
    local m=$((RANDOM % 4 + 1)) n=$((RANDOM % 5 + 2)) role
    case $((RANDOM % 3)) in
    0)
        role=$([ $((RANDOM % 2)) = 0 ] && echo web || echo api)
        echo "$role=$n"
        on 1 orlop scale "$role=$n" >out 2>&1 || fail "scale $role=$n: $(cat out)"
        ;;
    1)
        echo "drain m$m"
        on 2 orlop node drain "m$m" >out 2>&1 || fail "drain m$m: $(cat out; on 1 orlop ps)"
        on 2 orlop node activate "m$m" >out 2>&1 || fail "activate m$m: $(cat out)"
        ;;
    2)
        role=${roles[RANDOM % ${#roles[@]}]}
        echo "kill -9 $role of m$m"
        kill -9 "$(as "$m" holder "$role")" 2>/dev/null # it may be starting
        wait_until 30 cluster_is 4 3 || fail "not whole again: $(on 1 orlop node ls)"
        ;;
    esac
}
clients_start
SECONDS=0
while [ $SECONDS -lt "$seconds" ]; do happen; done
clients_end || fail "requests failed: $(cat said*)"
cat said8080 said8081

settled() { on 1 orlop up --wait >out 2>&1; }
for ((i = 0; i < kills; i++)); do
    m=$((RANDOM % 2 + 3))
    on 1 orlop node rebalance >out 2>&1 || fail "rebalance: $(cat out)" # a drained one is empty
    loses() { on 1 orlop ps --status running | grep -q " m$m "; }
    wait_until 30 loses && settled || fail "nothing runs on m$m: $(on 1 orlop ps; cat out)"
    clients_start
    machine_kill $m
    known() { on 1 orlop node ls | grep -q "^m$m  *down"; }
    wait_until 30 known || fail "m$m is not down: $(on 1 orlop node ls)"
    settled || fail "not healed: $(cat out)"
    clients_end
    echo "power cut of m$m: $(cat said8080)"
    clients_start
    machine_boot $m
    wait_until 30 cluster_is 4 3 || fail "m$m is not back: $(on 1 orlop node ls)"
    on 1 orlop node rebalance >out 2>&1 || fail "rebalance: $(cat out)"
    settled || fail "not whole: $(cat out)"
    clients_end || fail "requests failed after it was known: $(cat said*)"
done
