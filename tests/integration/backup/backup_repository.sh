#!/bin/bash
# Repositories that are damaged, append-only or unreachable. Uses a recent restic; the other tests use the system's.
# ORLOP_TEST_RESTIC names another one.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
# shellcheck source=tests/lib/s3.sh
. "$test_root/tests/lib/s3.sh"
s3_require
cd "$test_dir" || exit 1
restic_intercept "${ORLOP_TEST_RESTIC:-${s3_program%/*}/restic}"
backup_local "$test_dir/repository"
"$s3_program" serve restic --config /dev/null --cache-objects=false --append-only --addr 127.0.0.1:8000 repository 2>server.log &
server=$!
test_cleanup() { kill $server && wait $server; }
wait_until 60 curl -sf http://127.0.0.1:8000/config || fail "the server does not start: $(cat server.log)"
node_start >/dev/null
notes_up
notes_write precious
expect_code 0 orlop backup setup "${keep_one[@]}" --passphrase-file passphrase rest:http://127.0.0.1:8000/
expect_output 0 "reading part 1 of" orlop backup run

case_append_only() {
    expect_output 0 "keeping expired backups: .*403" orlop backup run
    expect_output 0 "the repository refuses deletions" orlop backup status
    expect_output 1 "refuses deletions" orlop backup prune
    expect "backups" "1 2" "$(backup_numbers)"
    expect_code 0 orlop backup prune "${repository[@]}"
    expect "backups after pruning" 2 "$(backup_numbers)"
}

# As with SELinux, the restored files have an attribute that restic may not remove.
case_unremovable_labels() {
    cat >label <<'SH'
$restic "$@"
find "$TMPDIR"/* -exec python3 -c 'import os, sys; [os.setxattr(f, "security.test", b"x") for f in sys.argv[1:]]' {} + || exit
restic="setpriv --bounding-set -sys_admin --inh-caps -sys_admin $restic"
SH
    restic_hook 'restore*' ". $test_dir/label"
    notes_write changed
    expect_code 0 orlop restore notes --from latest --no-snapshot --yes
    expect "the restored data" precious "$(notes_read)"
}

case_closed_port() {
    expect_output 1 "connection refused" orlop backup ls --passphrase-file passphrase rest:http://me:hidden@127.0.0.1:8001/
    expect_absent "the error" hidden echo "$out"
}

case_lost_object() {
    expect_code 0 orlop backup setup "${repository[@]}"
    expect_code 0 notes_exec dd if=/dev/urandom of=/data/photo bs=1M count=4
    expect_code 0 orlop backup run
    good=$(backup_field last_backup)
    find repository/data -size +4M -delete
    expect_output 1 "the repository is damaged: pack .* does not exist" orlop backup run
    part=$(grep -o "reading part [0-9]* " <<<"$out")
    eventually "the repository is damaged" orlop status
    expect "backups" "$good yes $((good + 1)) no" "$(orlop backup ls --format '{{.Number}} {{.Complete}}' | xargs)"
    expect_code 0 plain_restic rebuild-index
    expect_output 0 "$part" orlop backup run
    expect_code 0 orlop backup fetch notes
}

# The share that has the object depends on its random name, so the hook makes restic read all shares.
case_corrupted_object() {
    object=$(find repository/data -type f -printf '%s %p\n' | sort -n | sed -n '$s/.* //p')
    printf damaged | dd of="$object" bs=1 seek=100 conv=notrunc status=none
    restic_hook 'check*--read-data-subset*' 'set -- "$@" --read-data-subset 1/1'
    expect_output 1 "verification: .* is damaged" orlop backup run
}

run_cases "$@"
