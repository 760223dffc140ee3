#!/bin/bash
# Each of three schedulers loses its disk and is replaced under its own name, as the manual describes. A context keeps working
# throughout. ORLOP_FULL=1 runs 20 rounds instead of one.
. "$(dirname "$0")/../../lib/cluster.sh"

rounds=1
[ "${ORLOP_FULL-}" != 1 ] || rounds=20

cluster_new 3
export ORLOP_CONFIG_DIR=$test_dir/config
token=$(on 1 orlop token create --role admin 2>/dev/null) || fail "token create"
expect_code 0 orlop context create prod --host "$(address 1)" --token "$token"
remote() { orlop --context prod "$@"; }

printf x >"$test_dir/content"
written=0
write() { expect_code 0 remote secret create "s$((written++))" "$test_dir/content"; }

replace() {
    local other=$(($1 % 3 + 1))
    machine_kill "$1"
    rm -rf "${test_dir:?}/$1"
    write
    expect_code 0 remote node demote "m$1"
    expect_code 0 remote node rm --force "m$1"
    token=$(remote token create --role scheduler 2>/dev/null) || fail "token create"
    machine_on "$1"
    expect_code 0 on "$1" orlop join "$(address $other)" --token "$token"
    expect_match "join" "This machine joined the cluster as scheduler m$1\\." "$out"
    # No waiting: once join has reported success, the cluster must survive the loss of the next scheduler.
    expect_code 0 on "$1" orlop node ls
    expect "voters after replacing m$1: $out" 3 "$(grep -cE ' (leader|follower) ' <<<"$out")"
    expect "secrets read through m$1" "$written" "$(on "$1" orlop secret ls | grep -c '^s[0-9]')"
}

reboot_all() {
    for m in 1 2 3; do machine_kill $m; done
    for m in 1 2 3; do machine_on $m; done
    each machine_boot || fail "boot"
    for m in 1 2 3; do wait_until 60 cluster_is 3 3 $m || fail "after a reboot: $(on $m orlop node ls 2>&1)"; done
    write
}

# From here on each scheduler starts from a Raft snapshot that has the certificates of the first three machines. It must accept
# their successors before it can apply the entries that admit them.
ORLOP_TEST_SNAPSHOT_ENTRIES=4 reboot_all
has_snapshot() { compgen -G "$test_dir/$1/state/raft/snapshot*"; }
wait_until 30 each has_snapshot || fail "no Raft snapshots: $(ls "$test_dir"/?/state/raft)"
reboot_all

for ((round = 1; round <= rounds; round++)); do
    for lost in 1 2 3; do
        replace $lost
        [ "$round.$lost" != 1.2 ] || reboot_all
    done
    echo "round $round done after $SECONDS s"
done
reboot_all
