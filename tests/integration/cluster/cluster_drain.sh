#!/bin/bash
# No failed request: machines are drained and activated in turn, under connections at a fixed rate by every machine's
# published port and, from a container, by name. Then each machine is taken down for an upgrade of Orlop itself, with other
# programs than before: what runs there runs on.
# The long form: ORLOP_DRAIN_ROUNDS=20.
. "$(dirname "$0")/../../lib/cluster.sh"
rounds=${ORLOP_DRAIN_ROUNDS:-1} load=$ORLOP_BUILD/tests/lib/load
cluster_new 3
mkdir "$test_dir/root"
cp "$load"{,server} "$test_dir/root" || exit 1
cd "$test_dir" || exit 1
on 1 orlop image import "$test_dir/root" load >/dev/null || fail import
cat >compose.yaml <<'YAML'
name: a
services:
  web:
    image: load
    command: ["/loadserver", "8000"]
    ports: ["8080:8000"]
    restart: always
    deploy: {replicas: 4}
    healthcheck:
      test: ["CMD", "/load", "--count", "1", "--clients", "1", "127.0.0.1:8000"]
      interval: 30s
      start_period: 30s
      start_interval: 200ms
  caller:
    image: load
    command: ["/loadserver", "1"]
    restart: always
    deploy: {placement: {constraints: ["node.hostname == m1"]}}
YAML
on 1 orlop up --wait >out 2>&1 || fail "up: $(cat out)"

"$load" --rate 60 --delay-ms 20 "$(address 1):8080" "$(address 2):8080" "$(address 3):8080" >outside 2>outside.err &
outside=$!
test_cleanup() { kill $outside 2>/dev/null; }
for ((i = 0; i < rounds; i++)); do
    for m in 2 3; do
        on 1 orlop node drain m$m >out 2>&1 || fail "drain m$m: $(cat out; on 1 orlop ps)"
        expect_absent "containers on a drained machine" " m$m " on 1 orlop ps
        on 1 orlop node activate m$m || fail "activate m$m"
        on 1 orlop node rebalance >out 2>&1 || fail "rebalance: $(cat out)"
        filled() { on 1 orlop ps --status running | grep -q " m$m "; }
        wait_until 30 filled || fail "machine $m stays empty: $(on 1 orlop ps)"
    done
done

# An upgrade is new files and a restart.
servers() { for m in 1 2 3; do as $m node_processes; done | while read -r p; do grep -q loadserver "/proc/$p/comm" && echo "$p"; done | sort; }
mkdir -p new/cli new/runtime/keeper
cp "$ORLOP_BUILD/cli/orlop"{,-daemon} "$ORLOP_BUILD/runtime/nft/orlop-nft" new/cli && cp "$ORLOP_BUILD/runtime/keeper/orlop-keeper" new/runtime/keeper || exit 1
settled() { before=$(servers) && [ "$(wc -l <<<"$before")" = 5 ]; } # what was moved last is still leaving
wait_until 60 settled || fail "not five containers: $(on 1 orlop ps)"
for m in 1 2 3; do
    on $m orlop dev --stop --keep >/dev/null || fail "stop on machine $m"
    # shellcheck disable=SC2034
    orlop_build[$m]=$test_dir/new
    machine_boot $m
    wait_until 30 cluster_is 3 3 || fail "machine $m does not come back: $(on 1 orlop node ls)"
done
expect "containers' processes after the upgrade" "$before" "$(servers)"
kill $outside
wait $outside || fail "requests failed: $(cat outside outside.err)"
cat outside
