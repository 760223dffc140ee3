#!/bin/bash
# A user starts an app without its data disk. Backups keep the disk's data until the user accepts the change.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
cd "$test_dir" || exit 1
test_cleanup() { umount -q "$test_dir"/{disk,other,third} 2>/dev/null; }
problems() { jq -r '.problems[].code' <<<"$(orlop status --format json)"; }
node_start >/dev/null
import busybox
cat >compose.yaml <<'YAML'
name: mail
services:
  db: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, volumes: ["./disk/db:/data", "./other:/other", "./spool:/spool"]}
YAML
for disk in disk other; do expect_code 0 mount --mkdir -t tmpfs disk $disk; done
expect_code 0 orlop up
echo saved | tee spool/job other/job >disk/db/word
backup_local "$test_dir/repository"
expect_code 0 orlop backup setup "${repository[@]}" "${keep_one[@]}"
expect_code 0 orlop backup run

case_variables+=(remedy)
case_backup_keeps_the_disk() {
    expect_code 0 orlop stop
    expect_code 0 umount disk
    expect_output 6 'no disk is mounted' orlop up
    expect_code 0 eval "$(grep -m1 -o '`rm [^`]*' <<<"$out" | tr -d '`')"
    expect_code 0 orlop up
    expect_code 0 orlop exec -T db sh -c 'echo initialized >/data/word'
    expect_output 1 "incomplete: mail: .*/disk is no longer mounted" orlop backup run
    remedy=$(grep -m1 'no longer mounted' <<<"$out" | cut -d'`' -f2)
    eventually backup.failed problems
    expect_code 0 orlop restore mail --from latest --no-snapshot
    expect "the restored file" saved "$(cat disk/db/word)"
}

# Neither a new device number nor an emptied directory needs to be accepted.
case_change_is_accepted() {
    expect_code 0 mount -t tmpfs disk other
    rm spool/job
    expect_code 0 orlop restart
    expect_code 0 eval "$remedy"
    expect_code 0 orlop backup run
    eventually '^$' problems
    expect_code 0 umount other
}

# Otherwise snapshots of the empty mount point would let the good ones expire.
case_scheduled_snapshot_fails() {
    expect_code 0 mount --mkdir -t tmpfs disk third
    mkdir third/db && echo saved >third/db/word
    expect_code 0 orlop -p notes -f - up <<<"services: {db: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, volumes: ['./third/db:/data'],
        x-orlop: {snapshot: {schedule: '@every 1s', keep: 1, binds: ['./third/db']}}}}"
    eventually ^notes- orlop snapshot ls -q
    expect_code 0 orlop -p notes stop
    expect_code 0 umount -l third
    eventually 'third is no longer mounted' orlop status
    kept=$(orlop -p notes snapshot ls -q | grep ^notes-) || fail "no snapshot"
    expect_code 0 orlop restore notes --from "$kept" --no-snapshot
    expect "the restored file" saved "$(cat third/db/word)"
}
run_cases "$@"
