#!/bin/bash
# A worker gets its data from a `restic copy`, which lacks the nodes' key. Each case continues from the previous one.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
cd "$test_dir" || exit 1
restic_intercept restic
cluster_new 2 1
orlop() { on 1 env orlop "$@"; }
backup_local "$test_dir/first"
expect_code 0 orlop backup setup "${repository[@]}" --schedule "$never"
import busybox
expect_code 0 orlop -p notes -f - up <<<'{volumes: {data: {}}, services: {db: {image: busybox, command: [sleep, inf],
    stop_signal: SIGKILL, volumes: ["data:/data"], deploy: {placement: {constraints: [node.hostname == m2]}}}}}'
notes_write saved
expect_code 0 orlop backup run
backup_copy "$test_dir/copy"
rm -r first
notes_write changed
restore() { orlop restore --cluster --force "${repository[@]}" "$@"; }
count_keys() { find copy/keys -type f | wc -l; }

case_dry_run_adds_no_key() {
    expect_output 0 "backup 1 can be restored" restore --dry-run
    expect "keys" 1 "$(count_keys)"
}

case_read_only_copy() {
    for option in --dry-run --yes; do
        restic_hook 'key*' 'echo "Fatal: unable to create lock in backend: read-only file system" >&2; exit 1'
        expect_output 1 "worker m2 needs a key.*read-only" restore $option
    done
    expect "the data" changed "$(notes_read)"
}

case_restore_adds_the_key() {
    expect_code 0 restore --yes
    expect "keys" 2 "$(count_keys)"
    expect "the data" saved "$(notes_read)"
    expect_code 0 orlop backup setup
    expect_code 0 orlop backup run
    expect "keys after the setup" 2 "$(count_keys)"
}

run_cases "$@"
