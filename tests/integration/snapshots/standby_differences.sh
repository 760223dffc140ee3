#!/bin/bash
# A standby copy sends only the bytes that have changed, and recovers if the previous copy is damaged.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/standby.sh
. "$test_root/tests/lib/standby.sh"
cluster_new 3 1
expect_code 0 o image import "$images/busybox.tar" busybox
write_shop 1s
expect_code 0 o up
await_standby

case_small_changes_cost_few_bytes() {
    change_each_chunk
    [ "$copy_kib" -lt 2048 ] || fail "the standby received $copy_kib KiB for 128 changed bytes"
}

case_no_node_stores_chunks() {
    expect_empty "the primary's chunks" ls "$test_dir/$primary/state/snapshots/_/chunks"
    expect_empty "the standby's chunks" ls "$test_dir/$second/state/snapshots/_/chunks"
}

# The damaged block of the note is in the same chunk as the one that changes, so the difference uses it and does not replace it.
case_damaged_base() {
    expect_code 0 o exec -T db sh -c '{ yes "" | head -c 2097152; echo first-version; yes "" | head -c 9000; } >/data/note'
    for word in one two; do put $word && await_copy; done
    mapfile -t notes < <(files_containing first-version "$test_dir/$second/state/swaps")
    expect "copies of the note" 2 ${#notes[@]}
    for note in "${notes[@]}"; do # as a faulty disk would: the periodic check never sees different metadata
        expect_code 0 cp -p "$note" damaged
        expect_code 0 sed -i s/first-version/wrong-version/ damaged
        expect_code 0 touch -r "$note" damaged
        expect_code 0 mv damaged "$note"
    done

    expect_code 0 o exec -T db sh -c 'echo more >>/data/note'
    await_copy
    expect_output 0 'ev=standby.copy .*damaged' cat "$test_dir/1/run/logs/scheduler.log"
    put three
    await_copy
    expect_empty "damaged files" files_containing wrong-version "$test_dir/$second/state/swaps"
}

# fail_over_with_last_change WORD: a planned failover after a write that no copy has. Sets `failover_kib` to what the standby receives.
fail_over_with_last_change() {
    local old=$primary before since
    put "$1"
    since=$(date +%s%3N)
    before=$(received_kib "$second")
    expect_code 0 o node cordon "m$old" # or the next standby's first copy would count too
    expect_output 0 'no writes were lost' o failover db
    failover_kib=$(($(received_kib "$second") - before))
    expect_db "$second" "$1"
    expect_code 0 o node activate "m$old"
    await_standby "$since"
}

case_planned_failover_sends_only_differences() {
    expect_code 0 o exec -T db dd if=/dev/urandom of=/data/bulk bs=1M count=8
    await_copy
    write_shop 1h
    expect_code 0 o up
    sum=$(o exec -T db md5sum /data/bulk)
    fail_over_with_last_change planned
    [ "$failover_kib" -lt 1024 ] || fail "the standby received $failover_kib KiB"
    expect "the file" "$sum" "$(o exec -T db md5sum /data/bulk)"
}

case_planned_failover_survives_a_damaged_copy() {
    await_standby
    sum=$(o exec -T db md5sum /data/bulk)
    for file in "$test_dir/$second"/state/swaps/*/*/new/bulk; do
        touch -r "$file" stamp && echo damaged | dd of="$file" conv=notrunc status=none && touch -r stamp "$file" || fail "damage $file"
    done
    fail_over_with_last_change repaired
    expect "the file" "$sum" "$(o exec -T db md5sum /data/bulk)"
    write_shop 1s
    expect_code 0 o up
}

# The standby gets a disk for its volumes when the primary is gone, so the failover must move the only copy there.
case_the_copy_is_exact() {
    await_copy
    expect_code 0 o exec -T db md5sum /data/pages
    sum=$out
    machine_kill "$primary"
    await_down "$primary"
    volumes=$test_dir/$second/state/volumes
    expect_code 0 on "$second" sh -c "mkdir -p -m 711 $volumes && mount --bind $volumes $volumes"
    expect_code 0 o failover --force --yes db
    eventually "^$sum\$" o exec -T db md5sum /data/pages
    expect "the note" "first-version more" "$(o exec -T db cat /data/note | xargs)"
    expect_code 0 machine_stop "$second"
    expect_code 0 on "$second" umount "$volumes"
}

run_cases "$@"
