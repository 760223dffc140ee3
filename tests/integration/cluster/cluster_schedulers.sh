#!/bin/bash
# Three schedulers: whatever happens to one of them, writes go on by way of the others, and none that was acknowledged is lost.
# Then most of them are lost for good.
. "$(dirname "$0")/../../lib/cluster.sh"

cluster_new 3
printf x >"$test_dir/content"

# write N: one more secret, by way of machine N; it is tried again inside of orlop for as long as an election takes.
written=0
write() {
    on "$1" orlop secret create "s$written" "$test_dir/content" >"$test_dir/out" 2>&1 || fail "write $written to machine $1: $(cat "$test_dir/out")"
    written=$((written + 1))
}
stored() { on "$1" orlop secret ls | grep -c '^s[0-9]'; }
all_stored() { [ "$(stored "$1")" = "$written" ]; }
# gap WHAT N: how long the next write takes.
gap() {
    local t=${EPOCHREALTIME/./}
    write "$2"
    echo "$1: the next write is acknowledged after $(((${EPOCHREALTIME/./} - t) / 1000)) ms"
}
another() { echo $(($1 % 3 + 1)); }

for m in 1 2 3; do write $m; done
for m in 1 2 3; do all_stored $m || fail "machine $m has $(stored $m) of $written"; done

l=$(leader)
n=$(another "$l")
as "$l" kill -9 "$(as "$l" holder scheduler)" # the anchor starts the next one
gap "the leader is killed" "$n"
wait_until 30 cluster_is 3 3 "$n" || fail "after the kill: $(on "$n" orlop node ls)"

# An app that is deployed in the middle of an election.
mkdir "$test_dir/app" && cat >"$test_dir/app/compose.yaml" <<'Y'
name: a
services: {web: {image: busybox, init: true, stop_grace_period: 1s, command: [sleep, "100000"], deploy: {replicas: 3}}}
Y
on "$n" orlop image import "$images/busybox.tar" busybox >/dev/null || fail import
l=$(leader "$n")
n=$(another "$l")
as "$l" kill -9 "$(as "$l" holder scheduler)"
on "$n" orlop up --project-directory "$test_dir/app" -f "$test_dir/app/compose.yaml" >"$test_dir/out" 2>&1 ||
    fail "up during an election: $(cat "$test_dir/out")"
wait_until 30 cluster_is 3 3 "$n" || fail "after the second kill: $(on "$n" orlop node ls)"

l=$(leader "$n")
n=$(another "$l")
s=$(as "$l" holder scheduler)
kill -STOP "$s"
gap "the leader stands still" "$n"
kill -CONT "$s"
wait_until 30 cluster_is 3 3 "$n" || fail "after the pause: $(on "$n" orlop node ls)"

l=$(leader "$n")
n=$(another "$l")
machine_cut "$l"
gap "the leader is cut off" "$n"
machine_heal "$l"
write "$n"
wait_until 30 cluster_is 3 3 "$n" || fail "after the cut: $(on "$n" orlop node ls)"
wait_until 30 all_stored "$l" || fail "machine $l has $(stored "$l") of $written"

# A scheduler that is ended in order hands over first.
l=$(leader "$n")
n=$(another "$l")
on "$l" orlop dev --stop >/dev/null || fail "stop of machine $l"
gap "the leader is stopped" "$n"
machine_boot "$l"
wait_until 30 cluster_is 3 3 "$n" || fail "after the stop: $(on "$n" orlop node ls)"

# One that has another address is found again.
on 3 ip address flush dev eth0 && on 3 ip address add 192.0.2.33/24 dev eth0 &&
    on 3 ip route replace default via "$(address 254)" dev eth0 onlink || fail "another address for machine 3"
found() { on 1 orlop node ls >/dev/null && cluster_is 3 3 1 && grep -aq "192.0.2.33" "$test_dir/1/state/cluster/members"; }
wait_until 30 found || fail "machine 3 has moved: $(on 1 orlop node ls)"
write 3

on 2 orlop backup state --unencrypted "$test_dir/backup" >/dev/null || fail backup
expect "a backup into a pipe" "$(head -c 8 "$test_dir/backup" | od)" "$(on 2 orlop backup state --unencrypted - 2>/dev/null | head -c 8 | od)"
kept=$written

# Two of three are lost for good.
export ORLOP_CONFIG_DIR=$test_dir/config
on 1 orlop context create far --host "$(address 1)" --token "$(on 1 orlop token create --role admin 2>/dev/null)" >/dev/null || fail "context"
machine_kill 3
write 1 # it needs machine 1, which hears by that that the context counts
machine_kill 2
refused() { on 1 orlop recover >"$test_dir/out" 2>&1; grep -q "permanently removes" "$test_dir/out"; }
wait_until 30 refused || fail "recover without names: $(cat "$test_dir/out")"
expect_code 0 on 1 orlop node ls
expect_match "nodes without a leader" "the cluster has no leader: 1 of 3 schedulers are reachable" "$out"
expect_match "what is known of them" "^m2 +unknown +silent" "$out"
expect_match "recover by a context" "cannot check for revoked certificates" "$(on 1 orlop --context far recover --lost m2 --lost m3 2>&1)"
t=${EPOCHREALTIME/./}
on 1 orlop recover --lost m2 --lost m3 >"$test_dir/out" 2>&1 || fail "recover: $(cat "$test_dir/out")"
gap "recovered in $(((${EPOCHREALTIME/./} - t) / 1000)) ms" 1
all_stored 1 || fail "recovered: $(stored 1) of $written"

# One of the lost comes back all the same: it is told so, and let in again while it runs.
machine_boot 2 2>/dev/null
expect_code 7 on 2 orlop ps
expect_match "a scheduler that was given up" "rejoin with 'orlop join --again'" "$out"
token=$(on 1 orlop token create --role scheduler 2>/dev/null) || fail "token create"
on 2 orlop join "$(address 1)" --token "$token" --again >"$test_dir/out" 2>&1 || fail "join again: $(cat "$test_dir/out")"
write 2

# And another one joins it; then all is as the backup says.
machine_on 4
machine_join 4 scheduler
write 4
on 4 orlop restore "$test_dir/backup" >"$test_dir/out" 2>&1 && fail "a restore replaces an app without being told to"
on 4 orlop restore --force "$test_dir/backup" >"$test_dir/out" 2>&1 || fail "restore: $(cat "$test_dir/out")"
[ "$(stored 1)" = "$kept" ] || fail "restored: $(stored 1) of $kept"
runs() { on 1 orlop ps --format json -p a | grep -q '"running"'; }
wait_until 60 runs || fail "restored: $(on 1 orlop ps -p a -a; on 1 orlop node ls)"
