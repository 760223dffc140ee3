#!/bin/bash
# Restores of single volumes in a cluster, also with their node down. No service gets an empty copy of a volume.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
exec </dev/null
cluster_new 2 1
backup_local "$test_dir/repository"
o() { on 1 orlop "$@"; }
run() { o -p shop exec -T "$1" sh -c "$2"; }
service() { # NAME MOUNTS [CONSTRAINT]
    echo "$1: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL, volumes: [$2],
        deploy: {update_config: {monitor: 1ms}, placement: {constraints: [${3-}]}}},"
}
up() { # SERVICES [OPTION...]
    echo "{name: shop, volumes: {rows: {}, wal: {}, files: {}, old: {}}, services: {$1}}" >"$test_dir/compose.yaml"
    o -f "$test_dir/compose.yaml" up --remove-orphans "${@:2}"
}
copies() { o data ls --format json | jq -r --arg name "$1" '[.[] | select(.name == $name) | .node + ":" + .state] | sort | join(" ")'; }

expect_code 0 o image import "$images/busybox.tar" busybox
expect_code 0 o backup setup --schedule "$never" "${repository[@]}"
expect_code 0 o node label m2 db=yes
db=$(service db 'rows:/rows, wal:/wal' node.labels.db==yes)
expect_code 0 up "$db $(service former old:/old node.hostname==m2) $(service web files:/files node.hostname==m1)"
expect_code 0 run db 'echo saved | tee /rows/word >/wal/word'
expect_code 0 run web 'echo saved >/files/word'
expect_code 0 o backup run
expect_code 0 up "$db $(service web files:/files)"
expect_code 0 o node label m1 db=yes

case_undo_replaces_only_that_volume() {
    local undo
    expect_output 5 'rows is a volume.s key .* volume:shop_rows' o restore shop rows --from 1
    expect_code 0 run db 'echo newer >/rows/word'
    expect_code 0 o restore shop shop_rows --from 1
    read -ra undo < <(sed -n "s/.*data back, run 'orlop \(.*\)'/\1/p" <<<"$out")
    expect_code 0 run db 'echo later | tee /word >/wal/word'
    expect_output 0 'volume shop_rows on node m2' o "${undo[@]}"
    expect_absent "the plan" 'the files of|shop_wal' echo "$out"
    expect "the words" "newer later" "$(run db 'cat /rows/word /wal/word' | xargs)"
}

case_volumes_on_different_nodes() {
    expect_code 0 up "$db $(service web files:/files) $(service both 'rows:/rows, files:/files')" -d
    eventually 'volume shop_files is on node m1; volume shop_rows is on node m2' o -p shop why both
    expect_code 0 o -p shop move both m2
    eventually '^saved$' run both 'cat /files/word'
    expect_code 0 up "$db"
}

case_node_is_down() {
    local operand
    expect_output 0 'While it is up, they overwrite' o node drain m2 -d
    expect_code 0 o node activate m2
    machine_kill 2
    eventually '^m2 +down' o node ls
    for operand in shop_rows volume:shop_rows; do
        expect_output 1 'volume shop_rows is on node m2, which is down; restore its service db' o restore shop "$operand" --from 1
    done
    expect_code 0 o restore shop volume:shop_old --from 1
    expect_absent "the output" constraints echo "$out"

    machine_boot 2
    eventually 'm2 has a diverged copy of volume shop_old' o status
    expect "the copies" "m1:unused m2:diverged" "$(copies shop_old)"
    expect_code 0 o volume rm --node m2 shop_old
    eventually '^m1:unused$' copies shop_old
}
run_cases "$@"
