#!/bin/bash
# Backups cannot save a volume that several apps use. If they had it before, that is a problem, and its copy does not expire.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
node_start >/dev/null
backup_local "$test_dir/repository"
expect_code 0 orlop backup setup "${repository[@]}" "${keep_one[@]}"

case_volume_becomes_shared() {
    notes_up
    notes_write saved
    expect_code 0 orlop backup run
    expect_code 0 orlop -p reader -f - up <<<'{volumes: {notes_data: {external: true}},
        services: {job: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL, volumes: ["notes_data:/data"]}}}'
    for _ in 1 2; do expect_output 1 "notes_data is no longer saved" orlop backup run; done
    wait_until 60 has_problem "no longer saved" || fail "no problem: $(orlop status)"
    expect_code 0 orlop -p reader down
    notes_write damaged
    expect_code 0 orlop restore notes --yes --from 3
    expect "the kept copy" saved "$(notes_read)"
    expect_code 0 orlop backup run
}
run_cases "$@"
