#!/bin/bash
# Snapshots of an app on two machines under load: its three services fit together in each. A node that is away.
# ORLOP_SNAPSHOT_ROUNDS: how many; 2 unless said.
. "$(dirname "$0")/../lib/cluster.sh"
. "$test_root/tests/lib/ledger.sh"
cluster_new 2 1
orlop() { on 1 env orlop "$@"; }
mkdir "$test_dir/app" && cd "$test_dir/app" || exit 1
import postgres redis
ledger_write m2 m1
expect_code 0 orlop up
ledger_rounds "${ORLOP_SNAPSHOT_ROUNDS:-2}"

# The leader dies while the other machine stands still: that one goes on by itself.
frozen() { [ -n "$(ls "$test_dir/2/run/stilled")" ]; }
thawed() { ! frozen; }
sed -i 's|^    stop_signal: SIGKILL|&\n    x-orlop: {snapshot: {before: [sh, -c, "touch /tmp/waits; sleep 50"]}}|' compose.yaml
expect_code 0 orlop up
orlop snapshot create --name never >/dev/null 2>&1 &
client=$!
wait_until 60 frozen && wait_until 60 orlop exec -T web test -e /tmp/waits || fail "the hook does not run"
kill -STOP "$(as 1 holder agent)" && kill -9 "$(as 1 holder scheduler)" "$(as 1 holder agent)"
wait_until 60 thawed || fail "m2 still waits for the leader"
sed -i '/x-orlop/d' compose.yaml
wait_until 60 orlop down -t 0 || fail "down"
wait "$client" && fail "a snapshot was taken, though its hook never ended"

machine_kill 2
is_away() { orlop snapshot ls | grep -q '^round-1 .* away$'; }
wait_until 60 is_away || fail "ls: $(orlop snapshot ls)"
expect_code 1 orlop app rollback --snapshot round-1
expect_match "its node is down" 'no node that is up has volume ledger_data of the snapshot: it was taken on m2' "$out"
expect "nothing half there" "" "$(orlop snapshot ls -q | grep -v '^round-')"
