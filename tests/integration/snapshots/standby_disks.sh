#!/bin/bash
# Standbys on nodes whose volumes have a disk of their own: that disk dies, and leases end.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/standby.sh
. "$test_root/tests/lib/standby.sh"
volume_disks_mount 1 2 3
cluster_new 3
expect_code 0 o image import "$images/busybox.tar" busybox

# deploy POLICY WORD [KEYS]
deploy() {
    write_shop "$1" "${3-}"
    expect_code 0 o up
    put "$2"
    await_copy
}
reboot_with_empty_disk() {
    machine_kill "$1"
    find "$test_dir/$1/state/volumes" -mindepth 1 -delete
    machine_boot "$1"
}
accept_lost_disk() {
    expect_output 8 "accept that with .orlop data rm --node m$1 shop_" o status
    for volume in shop_data shop_wal; do expect_code 0 o data rm --node "m$1" $volume; done
    eventually '^$' problems
}
failover_output() { o failover --force --dry-run db 2>&1 | cat; }
has_no_container() { [ -z "$(as "$1" node_processes)" ]; }

case_failover_with_a_project_file() {
    echo 'create table' >init.sql
    write_shop 2s
    sed -i 's|"wal:/wal"|&, "./init.sql:/init.sql:ro"|' compose.yaml
    expect_code 0 o up
    put planned
    await_copy
    expect_output 0 'no writes were lost' o failover db
    expect_db "$second" planned
    expect_output 0 '^create table$' o exec -T db cat /init.sql
}

case_misspelled_extension_gets_a_warning() {
    write_shop 2s
    sed 's/x-orlop:/x-orlpo:/' compose.yaml >swapped.yaml
    expect_output 0 'x-orlpo: it is ignored; did you mean "x-orlop"' o -f swapped.yaml config -q
    sed 's/x-orlop: .*/x-orlop.standby: 2s/' compose.yaml >dotted.yaml
    expect_output 0 'write x-orlop: \{standby: ' o -f dotted.yaml config -q
}

case_dead_disk_does_not_overwrite_the_copy() {
    deploy 2s precious
    reboot_with_empty_disk "$primary"
    eventually '^volume.missing$' problems
    expect_output 9 'orlop failover -p shop db' o status
    expect_output 1 'only a standby has volume' o volume rm --node "m$primary" shop_data
    eventually '^true$' standby '.lag_ms > 8000'
    expect_empty "running containers" db_node

    expect_output 0 "m$primary is up, but a volume is missing" o failover --dry-run db
    expect_output 0 'writes since .*Z may be lost' o failover --yes db
    expect_db "$second" precious
    await_copy
    expect "problems" failover.writes_lost "$(problems | xargs)"
    expect_output 0 "^shop_data .* m$second .* missing" o data ls
    accept_lost_disk "$second"
}

case_emptied_volume_does_not_block_the_next_standby() {
    deploy 2s emptied
    local old=$primary
    rm -r "$test_dir/$old/state/volumes/shop_data/_data"
    eventually '^volume.missing$' problems
    expect_output 0 'may be lost' o failover --yes shop/db
    expect_db "$second" emptied
    await_copy
    expect "the new standby" "$old" "$second"
    expect_output 0 'no writes were lost' o failover db
    expect_db "$old" emptied
    expect_code 0 o data rm --node "m$old" shop_data
    expect_db "$old" emptied
}

case_disk_returns_after_the_failover() {
    deploy 2s last
    local old=$primary volumes=$test_dir/$primary/state/volumes
    machine_kill "$old"
    echo unsent >"$volumes/shop_data/_data/word"
    expect_code 0 mkdir "$volumes/.away"
    expect_code 0 mv "$volumes"/shop_{data,wal} "$volumes/.away"
    machine_boot "$old"
    eventually '^volume.missing$' problems
    expect_output 0 'may be lost' o failover --yes db
    await_copy
    expect "the new standby" "$old" "$second"

    expect_code 0 mv "$volumes"/.away/shop_{data,wal} "$volumes"
    eventually '^2$' eval 'o snapshot ls -q | grep -c failover'
    eventually '^0$' eval 'o data ls | grep -Ec "diverged|missing"'
    expect_absent "events" 'volume rm' o events --no-follow --since 1m
    expect_output 0 'no writes were lost' o failover db
    expect_db "$old" last
    # shellcheck disable=SC2046 # one word for each snapshot
    expect_code 0 o snapshot rm $(o snapshot ls -q | grep failover)
    rmdir "$volumes/.away"
}

case_deleted_copy_is_noticed() {
    deploy 2s deleted
    write_shop 1h
    expect_code 0 o up
    await_standby
    machine_kill "$primary"
    await_down "$primary"
    rm -r "$test_dir/$second"/state/volumes/.swaps/*
    eventually '^missing$' standby .state
    expect_output 1 "the files of its copy are gone from node m$second" o failover --force --yes db

    local since
    since=$(date +%s%3N)
    machine_boot "$primary"
    await_standby "$since"
    expect_db "$primary" deleted
}

# The next copy updates the spare directory in place, which must not carry the damage over.
case_changed_copies_are_replaced() {
    deploy 2s kept
    for word in one two; do
        expect_code 0 o exec -T db sh -c "echo $word >/data/other"
        await_copy
    done
    rm "$test_dir/$second"/state/volumes/.swaps/*/*/new/word || fail "delete a file of both copies"
    await_copy
    expect_output 0 'no writes were lost' o failover db
    expect_db "$second" kept
}

case_changed_copy_needs_consent() {
    deploy 2s original
    write_shop 1h
    expect_code 0 o up
    await_standby
    machine_kill "$primary"
    await_down "$primary"
    for file in $(files_containing original "$test_dir/$second/state/volumes/.swaps"); do echo modified >"$file"; done
    expect_output 1 "the files of the copy were changed" o failover --force --yes db
    eventually "were changed on node m$second" standby .reason
    expect "the state" missing "$(standby .state)"

    for volume in data wal; do
        eventually "to use them anyway, delete /.*shop_$volume/checksum" failover_output
        rm "$(failover_output | grep -o '/[^ ]*/checksum')" || fail "accept the changed files of $volume"
    done
    eventually '^(ready|late)$' standby .state
    expect_code 0 o failover --force --yes db
    expect_db "$second" modified
    machine_boot "$primary"
    await_salvage
}

case_copy_survives_a_change_of_volumes() {
    deploy 2s before
    # The copy that would follow the change cannot be stored.
    chattr +i "$test_dir/$second/state/volumes/.swaps" || fail "make the staging directory immutable"
    sed -i 's|"wal:/wal"|&, "extra:/extra"|; s|wal: }|wal: , extra: }|' compose.yaml
    expect_code 0 o up
    eventually 'not permitted' standby .reason
    chattr -i "$test_dir/$second/state/volumes/.swaps"
    machine_kill "$primary"
    await_down "$primary"

    write_shop 2s
    expect_code 0 o up -d
    expect_code 0 o failover --force --yes db
    expect_db "$second" before
    machine_boot "$primary"
    await_copy
}

case_dead_disk_fails_over_automatically() {
    deploy '{every: 2s, max_loss: 1h, after: 30s}' automatic
    rm -r "$test_dir/$primary/state/volumes/shop_data"
    expect_db "$second" automatic
    expect_output 0 "from m$primary to m$second: writes since" failovers
    wait_until 60 has_no_container "$primary" || fail "the old container runs"
    await_salvage # of its second volume
    await_copy
}

case_container_killed_for_its_lease_starts_again() {
    write_shop '{every: 2s, max_loss: 1h, after: 15s}'
    sed -i '/restart: always/d' compose.yaml
    expect_code 0 o up
    put leased
    await_copy
    for m in 1 2 3; do machine_cut $m; done
    wait_until 60 has_no_container "$primary" || fail "db outlives its lease"
    for m in 1 2 3; do machine_heal $m; done
    eventually '^leased$' o exec -T db cat /data/word
}

# Without a copy, nothing makes the user fail over instead.
case_restore_waits_for_the_lease() {
    local pids pid
    expect_code 0 o down -v
    expect_code 0 o node cordon m3
    write_shop '{every: 2s, max_loss: 1h, after: 45s}'
    expect_code 0 o up
    put saved
    expect_code 0 o snapshot create --name nightly
    expect_code 0 o snapshot copy nightly m3
    pids=$(as 2 node_processes)
    expect_match "the container's processes" '^[0-9]+$' "$pids"

    machine_cut 2
    await_down 2
    eventually '^m3 +up' o node ls # it may have lost the leader with m2
    expect_code 0 o node activate m3
    expect_code 0 o restore --from nightly
    for pid in $pids; do [ ! -e "/proc/$pid" ] || fail "process $pid still runs on the old node"; done
    expect_db 3 saved
    machine_heal 2
}

run_cases "$@"
