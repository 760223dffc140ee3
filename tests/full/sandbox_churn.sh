#!/bin/bash
# ORLOP_SANDBOXES (default 1,000) sandboxes, ten at a time, while clients, the gateway, the agent and the scheduler are killed
# at random. All expire, nothing leaks, usage agrees with a client's own measurement, and one command survives it all.
export ORLOP_TEST_HISTORY_MS=1000
# shellcheck source=tests/lib/microvm_node.sh
. "$(dirname "$0")/../lib/microvm_node.sh"
# shellcheck source=tests/lib/sandbox.sh
. "$test_root/tests/lib/sandbox.sh"
seed=${ORLOP_SEED:-$RANDOM}
RANDOM=$seed
echo "ORLOP_SEED=$seed"

import base
for tenant in acme witness; do
    expect_code 0 orlop tenant create $tenant --cpus 20 --memory 5g
    expect_code 0 orlop --tenant $tenant sandbox template create base --image base --memory 128m --disk 64m --start true --ready true
done
as_tenant() {
    local variables
    variables=$(orlop --tenant "$1" sandbox env) || fail "sandbox env"
    eval "$variables"
}
as_tenant witness
witness=$(orlop --tenant witness sandbox create --timeout 24h) || fail "sandbox create"
keep_counter "$witness"
total() { orlop tenant usage acme --format csv | awk -F , 'NR > 1 {sum += $4} END {print sum + 0}'; }
is_settled() { [ "$(total)" = "$(nap 2 && total)" ]; }
wait_until 60 is_settled || fail "the template's sandbox is still billed"
before=$(total)
files_before=$(find "$ORLOP_STATE_DIR" -size +4M | wc -l)

as_tenant acme
exec {reports}< <(node "$test_root/tests/clients/e2b_churn.js" "${ORLOP_SANDBOXES:-1000}" "$seed")
churn=$!
kills=0
while read -r -u "$reports" measured summary && [ "$measured" = kill ]; do
    roles=(gateway agent scheduler)
    role=${roles[RANDOM % 3]}
    pid=$([ "$role" = gateway ] && gateway_pid || holder "$role")
    [ -z "$pid" ] || { kill -9 "$pid" && kills=$((kills + 1)); }
done
wait $churn || fail "the clients"

wait_until 60 is_settled || fail "something is still billed"
billed=$(($(total) - before))
echo "$summary; $kills kills of daemons; reserved CPU time: $billed ms billed, $measured ms measured"

as_tenant witness
expect "the witness's command" 1 "$(next_count "$witness")"
no_more_files() { [ "$(find "$ORLOP_STATE_DIR" -size +4M -not -path '*/raft/*' | wc -l)" -le "$files_before" ]; }
wait_until 120 no_more_files || fail "files are left: $(find "$ORLOP_STATE_DIR" -size +4M)"
expect "QEMU processes" 1 "$(pids_of qemu | wc -l)"
expect_code 0 orlop --tenant witness sandbox rm "$witness"
for tenant in acme witness; do
    expect_code 0 orlop --tenant $tenant sandbox template rm base
    wait_until 60 orlop tenant rm $tenant || fail "something is left: $(orlop tenant rm $tenant 2>&1)"
done
((billed * 100 >= measured * 98 && billed * 100 <= measured * 102)) || fail "the billed time differs by more than 2 %"
