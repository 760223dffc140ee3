#!/bin/bash
# Release 0.5.0 gave a service an empty copy of a volume that was on another node. After the upgrade the service keeps that copy,
# `status` reports it, and the remedy loses neither copy. ORLOP_OLDER: a build directory of that release.
# shellcheck source=tests/lib/older.sh
. "$(dirname "$0")/../../lib/older.sh"
older_version=0.5.0 build_older
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
exec </dev/null
orlop_build[1]=$ORLOP_OLDER orlop_build[2]=$ORLOP_OLDER
cluster_new 2 1
o() { on 1 orlop -p shop "$@"; }
run() { o exec -T "$1" sh -c "$2"; }
service() { # NAME MOUNTS [CONSTRAINT]
    echo "$1: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL, restart: always, volumes: [$2],
        deploy: {update_config: {monitor: 1ms}, placement: {constraints: [${3-}]}}},"
}
up() { o -f - up --remove-orphans <<<"{volumes: {files: {}, rows: {}}, services: {$1}}"; }

expect_code 0 o image import "$images/busybox.tar" busybox
db=$(service db rows:/rows node.hostname==m2)
expect_code 0 up "$db $(service web files:/files node.hostname==m1)"
expect_code 0 run db 'echo first >/rows/word'
expect_code 0 up "$db $(service both 'files:/files, rows:/rows')"
expect_code 0 run both '! test -e /rows/word && echo second >/rows/word && echo kept >/files/word'

for m in 2 1; do
    machine_stop $m
    orlop_build[$m]=$ORLOP_BUILD
    machine_boot $m
    wait_until 60 cluster_is 2 1 || fail "m$m does not return"
done
eventually '^second$' run both 'cat /rows/word'
eventually 'shop-both-1 has its own copy of volume shop_rows; backups save only the one on node m2' on 1 orlop status
expect_output 8 'volumes/shop_rows in the state directory of m1, then run .orlop -p shop move both m2' on 1 orlop status

expect_code 0 o move both m2
eventually '^first kept$' run both 'cat /rows/word /files/word | xargs'
expect "the second copy" second "$(cat "$test_dir/1/state/volumes/shop_rows/_data/word")"
expect_code 0 on 1 orlop status
expect_code 0 o volume rm --node m1 shop_rows
expect "the first copy" first "$(run db 'cat /rows/word')"
