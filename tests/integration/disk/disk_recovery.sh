#!/bin/bash
# A volume has taken every byte, or every inode, of one node's disk. Orlop names the cause, keeps serving across a
# restart, and its own commands free the disk. The disk is filled again before each command.
. "$(dirname "$0")/../../lib/node.sh"
. "$(dirname "$0")/../../lib/disk.sh"
S=$ORLOP_STATE_DIR
disk_mount "$S"
test_cleanup() { umount "$S"; }
mkdir "$test_dir/d" && cd "$test_dir/d" || exit 1
cat >compose.yaml <<'YAML'
name: d
services:
  web:
    image: busybox
    command: [httpd, -f, -v, -p, "80", -h, /data]
    ports: ["8080:80"]
    volumes: ["data:/data"]
    init: true
    restart: always
  idle: {image: busybox, command: [sleep, inf], init: true, restart: always, scale: 2}
  noisy: {image: busybox, command: [sh, -c, "while :; do seq 500; usleep 100000; done"], init: true, restart: always}
volumes: {data: {}}
YAML
volume=$S/volumes/d_data/_data
run() { expect_code "$1" timeout 120 "$ORLOP_BUILD/cli/orlop" "${@:2}"; }
when_full() {
    "disk_fill_$resource" "$volume"
    run 0 "$@"
}
says() { orlop "${@:2}" 2>&1 | grep -Eq -- "$1"; }
eventually() { wait_until 60 says "$@" || fail "$resource: no '$1' in orlop ${*:2}: $(orlop "${@:2}" 2>&1)"; }
serves() { [ "$(curl -s -m 2 http://127.0.0.1:8080/index.html)" = hello ]; }
snapshots_freed() { [ "$(du -sk "$S/snapshots" | cut -f1)" -lt 1024 ]; }
no_new_tasks() { ! find "$S/tasks" -mindepth 1 -maxdepth 1 -printf '%f\n' | grep -vxF "$tasks"; }
reserve_is_whole() { [ "$(du -sk "$S/reserve" | cut -f1)" -ge $((12 << 10)) ]; }
accounts_for_all() {
    local told actual
    told=$(orlop system df --format json | python3 -c 'import json, sys; print(sum(p["bytes"] for p in json.load(sys.stdin)["nodes"][0]["parts"]) >> 10)')
    actual=$(du -skx "$S" | cut -f1)
    [ $((told - actual)) -lt 256 ] && [ $((actual - told)) -lt 256 ]
}

node_start
import busybox
for resource in bytes inodes; do
    [ $resource = bytes ] && unit=MiB || unit=inodes
    run 0 up -d --wait
    run 0 exec web sh -c 'echo hello >/data/index.html; head -c 4000000 /dev/urandom >/data/old'
    run 0 snapshot create --name before
    run 0 image tag busybox spare
    wait_until 60 serves || fail "the published port does not respond"

    when_full pause idle
    when_full unpause idle
    full="is full: [0-9]+ of [0-9]+ $unit free"
    eventually "$full" node ls
    eventually "$full" doctor
    eventually "$full" why
    eventually '^d_data ' system df
    wait_until 60 accounts_for_all || fail "system df differs from du: $(orlop system df; du -kxd1 "$S")"

    node_stop
    "disk_fill_$resource" "$volume"
    node_start
    wait_until 60 serves || fail "$resource: the published port does not respond after a restart: $(orlop ps -a)"
    eventually hello exec web cat /data/index.html
    eventually 'd-idle-2 .* Up' ps
    eventually 'd-idle-1 .* Up' ps

    when_full scale idle=1
    when_full kill idle
    when_full rm -f idle
    when_full image rm spare
    when_full snapshot rm before
    wait_until 60 snapshots_freed || fail "$resource: the snapshot's data stays: $(du -k "$S/snapshots")"
    when_full stop web
    tasks=$(ls "$S/tasks")
    when_full run --rm web rm /data/old
    if [ $resource = inodes ] && [ "${ORLOP_FULL-}" = 1 ]; then # with the reserve used up, commands still end
        wait_until 60 no_new_tasks || fail "the one-off's files stay" # their inodes would be free again after the fill
        rm -f "$S"/reserve/*
        disk_fill_inodes "$volume"
        for command in "run --rm web true" "up -d --wait"; do
            # shellcheck disable=SC2086 # several words
            out=$(timeout 60 "$ORLOP_BUILD/cli/orlop" $command 2>&1)
            expect_match "exit code of $command: $out" '^([1-9]|125)$' $?
            expect_match "$command" "$full|No space left" "$out"
        done
    fi
    when_full down -v
    eventually '^ok ' system df
    wait_until 60 reserve_is_whole || fail "the reserve is not refilled"
done
