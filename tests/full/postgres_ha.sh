#!/bin/bash
# deploy/examples/postgres-ha, unchanged, loses no acknowledged write when the primary's node is killed ORLOP_KILLS (20) times.
# A client on a fourth node writes through the address `primary`.
# shellcheck disable=SC2154 # variables of tests/lib
[ "$(id -u)" = 0 ] || { echo "SKIP: needs root" && exit 77; }
image=$("$(dirname "$0")/postgres_ha_image") || exit # needs the network, so it precedes the namespaces
. "$(dirname "$0")/../lib/cluster.sh"
example=$test_root/deploy/examples/postgres-ha/compose.yaml

orlop() { on "${survivor:-1}" orlop "$@"; }
client_log() { orlop -p client logs --no-log-prefix "$@"; }
# shellcheck disable=SC2016 # for the inner shell
sql() {
    orlop -p client exec -T writer sh -c 'PGPASSWORD=$(cat /run/secrets/postgres_password) PGCONNECT_TIMEOUT=5 \
        exec timeout 60 psql -h primary -U postgres -Atc "$0"' "$1" </dev/null
}
await() { # WHAT COMMAND...
    local deadline=$((SECONDS + 300))
    until "${@:2}" >/dev/null 2>&1; do
        [ $SECONDS -lt $deadline ] || fail "timeout waiting for $1: $(client_log --tail 3; orlop -p postgres-ha logs --tail 40 db primary)"
        nap 1
    done
}

members() { orlop -p postgres-ha exec -T db wget -qO- -T 5 -t 1 http://127.0.0.1:8008/cluster </dev/null; }
is_redundant() {
    [ "$(members | jq -r '[.members[] | .role + " " + .state] | sort | join(",")')" = "leader running,replica streaming,sync_standby streaming" ]
}
primary_machine() {
    local member
    member=$(members | jq -r '.members[] | select(.role == "leader").name')
    orlop -p postgres-ha ps --format '{{.Name}} {{.Node}}' | sed -n "s/^postgres-ha-$member m//p"
}

acknowledged_after() { client_log --tail 1 | awk -v n="$1" '$1 == "acknowledged" && $2 > n {ok = 1} END {exit !ok}'; }
await_writes() {
    await "the client's log" output_matches '^(acknowledged|failed) [0-9]' client_log --tail 1
    await "new writes" acknowledged_after "$(client_log --tail 1 | awk '{print $2 + 5}')"
}
read_writes() {
    client_log | sed -n 's/^acknowledged //p' | sort >"$test_dir/acknowledged"
    [ -s "$test_dir/acknowledged" ] && sql 'SELECT * FROM writes' >"$test_dir/stored"
}
count_writes() { # sets $acknowledged and $lost
    await "the table" read_writes
    acknowledged=$(wc -l <"$test_dir/acknowledged")
    lost=$(sort "$test_dir/stored" | comm -23 "$test_dir/acknowledged" - | wc -l)
}

# Under a light load, even an asynchronous standby is nearly always current. This makes the standbys lag by two seconds.
stall_replication() { # MACHINE
    local senders
    mapfile -t senders <<<"$(as "$1" node_processes | xargs ps -o pid=,args= -p | awk '/walsender/ {print $1}')"
    kill -STOP "${senders[@]}" || fail "no WAL senders on m$1"
    nap 2
}

# The node stays down until another member accepts writes, so each kill causes a failover.
kill_primary() { # stalled|streaming
    local victim survivor start outage
    await "two standbys" is_redundant
    await_writes
    victim=$(primary_machine)
    expect_match "the primary's machine" '^[123]$' "$victim"
    survivor=$((victim % 3 + 1))
    [ "$1" != stalled ] || stall_replication "$victim"
    start=$SECONDS
    machine_cut "$victim" # a machine without power closes no connections
    machine_kill "$victim"
    await_writes
    outage=$((SECONDS - start))
    machine_heal "$victim"
    machine_boot "$victim"
    count_writes
    echo "killed m$victim ($1): writes resumed after $outage s; $acknowledged acknowledged, $lost lost"
}

cluster_new 3
expect_code 0 orlop image import "$image" postgres-ha
for secret in postgres_password replication_password; do
    expect_code 0 orlop secret create $secret - <<<"$SRANDOM: #'\"x"
done
expect_code 0 orlop -f "$example" up

machine_on 4
machine_join 4 node
cat >"$test_dir/client.yaml" <<END
name: client
services:
  writer:
    image: postgres-ha
    command: [python3, /writer.py]
    init: true
    restart: "no"
    configs: [writer.py]
    secrets: [postgres_password]
    deploy: {placement: {constraints: [node.hostname == m4]}}
networks: {default: {name: postgres-ha_default, external: true}}
configs: {writer.py: {file: $test_root/tests/full/postgres_ha_writer.py}}
secrets: {postgres_password: {external: true}}
END
expect_code 0 orlop -f "$test_dir/client.yaml" up
expect_code 0 sql 'CREATE TABLE writes (number int PRIMARY KEY)'
expect_output 0 Leader orlop -p postgres-ha exec -T db patronictl list </dev/null

case_kills() {
    local i modes=(streaming stalled)
    for ((i = 0; i < ${ORLOP_KILLS:-20}; i++)); do
        kill_primary "${modes[i % 2]}"
        expect "lost writes" 0 "$lost"
    done
}

# The control: the same check detects the loss if commits do not wait for a standby.
case_asynchronous_commits_are_lost() {
    expect_code 0 sql 'ALTER SYSTEM SET synchronous_commit = local'
    expect_code 0 sql 'SELECT pg_reload_conf()'
    kill_primary stalled
    [ "$lost" -gt 0 ] || fail "no write was lost, so the other cases prove nothing"
}

run_cases "$@"
