#!/bin/bash
# `node demote` leaves the cluster with a leader, or refuses. The cases build on each other.
. "$(dirname "$0")/../../lib/cluster.sh"

cluster_new 3
printf x >"$test_dir/content"
leader() { on "$1" orlop node ls | awk '$3 == "leader" {print substr($1, 2)}'; }
accepts_writes() { expect_code 0 on "$1" orlop secret create "s$SRANDOM" "$test_dir/content"; }
# The machines that are not $1.
others() { seq 3 | grep -vx "$1"; }

case_a_needed_voter_is_refused() {
    local first follower down
    first=$(leader 1)
    read -r follower down < <(others "$first" | xargs)
    machine_kill "$down"
    eventually "^m$down +down" on "$first" orlop node ls
    expect_output 1 "would have no leader" on "$first" orlop node demote "m$first"
    expect_output 1 "would have no leader" on "$first" orlop node demote "m$follower"
    expect_code 0 on "$first" orlop node demote "m$down"
    expect_code 0 on "$first" orlop node rm --force "m$down"
    accepts_writes "$first"
    echo "$first $follower $down" >"$test_dir/machines"
}

case_the_leader_of_two_voters() {
    local first second spare
    read -r first second spare <"$test_dir/machines"
    [ "$(leader "$first")" = "$first" ] || read -r second first spare <"$test_dir/machines"
    expect_code 0 on "$second" orlop node demote "m$first"
    accepts_writes "$second"
    expect "the leader" "$second" "$(leader "$second")"
    echo "$second $spare" >"$test_dir/machines"
}

case_the_only_voter_beside_a_learner() {
    local voter spare token
    read -r voter spare <"$test_dir/machines"
    expect_output 1 "only scheduler" on "$voter" orlop node demote "m$voter"
    rm -rf "${test_dir:?}/$spare"
    machine_on "$spare"
    token=$(on "$voter" orlop token create --role scheduler 2>/dev/null) || fail "token create"
    expect_code 0 on "$spare" orlop join "$(address "$voter")" --token "$token"
    eventually "^m$spare +up +learner" on "$voter" orlop node ls
    expect_code 0 on "$voter" orlop node demote "m$voter"
    accepts_writes "$spare"
    machine_kill "$voter"
    accepts_writes "$spare"
}

run_cases "$@"
