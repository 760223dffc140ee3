#!/bin/bash
# A scheduler and a worker that are off during `ca rotate` rejoin, and the rotation then finishes.
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 4
members_of_ca() { on 1 orlop ca ls | grep -c "^m[0-9] .* $1\$"; }
old=$(on 1 orlop ca ls | awk 'NR == 2 {print $NF}')
machine_kill 3
machine_kill 4
wait_until 60 cluster_is 2 2 || fail "two machines do not go on: $(on 1 orlop node ls)"
expect_code 0 on 1 orlop ca rotate
others_have_moved() { [ "$(members_of_ca "$old")" = 2 ]; }
wait_until 60 others_have_moved || fail "the running machines keep the old CA: $(on 1 orlop ca ls)"
expect_code 0 on 1 orlop ca rotate
expect_match "a second rotation waits for the first" 'using the old CA: m3.*m4' "$out"

machine_boot 3
machine_boot 4
wait_until 60 cluster_is 4 3 3 || fail "they do not rejoin: $(on 1 orlop node ls)"
has_one_ca() { [ "$(on 1 orlop ca ls --format json | grep -c in_use)" = 1 ]; }
wait_until 60 has_one_ca || fail "the old CA stays: $(on 1 orlop ca ls)"
expect "members with the old CA" 0 "$(members_of_ca "$old")"
