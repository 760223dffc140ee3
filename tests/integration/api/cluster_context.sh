#!/bin/bash
# A context uses another scheduler when its first one hangs, has no leader or is off, and learns of new ones. A node that cannot reach the schedulers'
# advertised addresses does not report that it has joined.
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 3
export ORLOP_CONFIG_DIR=$test_dir/config
expect_code 0 on 1 orlop tenant create acme --isolation any
expect_code 0 orlop context create admin --host "$(address 1)" --token "$(on 1 orlop token create --role admin 2>/dev/null)"
expect_code 0 orlop context create acme --host "$(address 1)" --token "$(on 1 orlop token create --tenant acme 2>/dev/null)"
printf x >"$test_dir/content"
# This one knows only m1, like a context from before the others joined.
expect_code 0 orlop context create old --host "$(address 1)" --token "$(on 1 orlop token create --tenant acme 2>/dev/null)"
token=$(orlop context export --token old 2>/dev/null) && expect_code 0 orlop context rm old
token=orlop-deploy-$(base64 -d <<<"${token#orlop-deploy-}" | jq -c '.schedulers |= .[:1]' | base64 -w 0)
expect_code 0 orlop context import old --token <<<"$token"
expect_code 0 orlop --context old app ls
write() { for context in admin acme; do expect_code 0 orlop --context $context secret create "$1" "$test_dir/content"; done; }

machine_on 4
on 1 ip address add "$(address 101)/24" dev eth0 || fail "a second address for m1"
for m in 1 2 3; do on 4 ip route add unreachable "$(address $m)" || fail "route"; done
expect_code 1 on 4 orlop join "$(address 101)" --token "$(on 1 orlop token create --role node 2>/dev/null)"
expect_match "join without a route" "node m4 has not finished joining" "$out"

# The client reaches m1, but m1 reaches no other scheduler.
machines_part 1 2 && machines_part 1 3 || fail "partition"
write partitioned
machine_heal 1
wait_until 30 cluster_is 3 3 || fail "after the partition: $(on 1 orlop node ls 2>&1)"

# The client does not wait for the first attempt to time out: it has two connections at once.
scheduler=$(as 1 holder scheduler)
kill -STOP "$scheduler"
write stopped
"$ORLOP_BUILD/cli/orlop" --context admin events >/dev/null &
client=$!
connected_to() { ss -Htn state established dst "$(address "$1")" | grep -q .; }
overlap() { connected_to 2 && connected_to 1; }
wait_until 30 overlap
overlapped=$?
kill -CONT "$scheduler"
kill $client
wait $client
expect "connection attempts overlap" 0 $overlapped

machine_kill 1
write off
expect_code 0 orlop --context old app ls
expect_code 0 orlop context import pipeline --token --host "$(address 2)" <<<"$token"
expect_code 0 orlop --context pipeline app ls

# Without a leader, the remaining scheduler explains the outage.
machine_kill 2
explains() { [[ $(orlop --context admin node ls 2>&1) == *"the cluster has no leader"* ]]; }
wait_until 30 explains || fail "without a leader: $(orlop --context admin node ls 2>&1)"
