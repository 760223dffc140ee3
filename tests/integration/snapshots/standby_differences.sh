#!/bin/bash
# A standby copy sends only the bytes that have changed, and recovers if the previous copy's chunks are damaged.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/standby.sh
. "$test_root/tests/lib/standby.sh"
cluster_new 3 1
expect_code 0 o image import "$images/busybox.tar" busybox
write_shop 1s
expect_code 0 o up

case_small_changes_cost_few_bytes() {
    change_each_chunk
    [ "$copy_kib" -lt 2048 ] || fail "the standby received $copy_kib KiB for 128 changed bytes"
}

case_damaged_base() {
    expect_code 0 o exec -T db sh -c 'echo first-version >/data/note'
    await_copy
    mapfile -t segments < <(files_containing first-version "$test_dir/$second/state/snapshots/_/chunks")
    expect_code 0 sed -i s/first-version/wrong-version/ "${segments[@]}"

    expect_code 0 o exec -T db sh -c 'echo more >>/data/note'
    await_copy
    expect_output 0 'ev=standby.copy .*damaged' cat "$test_dir/1/run/logs/scheduler.log"
}

case_the_copy_is_exact() {
    await_copy
    expect_code 0 o exec -T db md5sum /data/pages
    sum=$out
    machine_kill "$primary"
    await_down "$primary"
    expect_code 0 o failover --force --yes db
    eventually "^$sum\$" o exec -T db md5sum /data/pages
    expect "the note" "first-version more" "$(o exec -T db cat /data/note | xargs)"
}

run_cases "$@"
