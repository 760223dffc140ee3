#!/bin/bash
# Production (m1) and a drill (m2) use one repository. Each case continues from the previous one.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
cd "$test_dir" || exit 1
restic_intercept restic
machine_boot 1
machine_boot 2
orlop() { on "${here-1}" env orlop "$@"; }
drill() { here=2 "$@"; }
# shellcheck disable=SC2016 # the hook expands these
kill_after_claim() { restic_hook '*claim=*' '$restic "$@"; kill -9 $$'; }
backup_local "$test_dir/repository"
notes_up
notes_write old
kill_after_claim # an interrupted setup can be repeated without --force
expect_output 1 "killed by signal 9" orlop backup setup "${repository[@]}" "${keep_one[@]}"
expect_code 0 orlop backup setup "${repository[@]}" "${keep_one[@]}"
expect_code 0 orlop backup run
restic_hook 'dump*\ --\ *' 'exit 1' # the catalog that was downloaded during the listing suffices
expect_code 0 drill orlop restore --cluster --yes "${repository[@]}"
expect_code 0 rm hook
notes_write production
expect_code 0 orlop backup run

case_second_cluster() {
    expect_output 1 "backup 2 is newer .* --force" drill orlop backup setup
    expect "the drill's backups are paused" true "$(drill backup_field paused)"
}

case_spare_machine() {
    expect_output 1 "restored from backup 1, .* --from 2 --force" drill orlop restore --cluster --yes "${repository[@]}"
    expect_code 0 drill orlop restore --cluster --yes --from 2 --force --again "${repository[@]}"
    drill notes_write newer
    expect_output 1 "already finished.*--again" drill orlop restore --cluster --yes --force "${repository[@]}"
    expect "the newer data" newer "$(drill notes_read)"
    expect_code 0 drill orlop restore --cluster --yes --force --again "${repository[@]}"
    expect "the drill's data" production "$(drill notes_read)"
}

case_interrupted_takeover_during_a_backup() {
    mkfifo resume
    restic_hook 'check*' "echo 'Load(<data/1>) returned error, retrying after 1s: connection refused' >&2; read _ <$test_dir/resume"
    orlop backup run >run.out 2>&1 &
    wait_until 60 test ! -e hook || fail "the backup does not reach its verification"
    eventually 'has retried after: .*connection refused' backup_field running
    kill_after_claim
    expect_output 1 "killed by signal 9" drill orlop backup setup
    echo >resume
    wait $!
    expect "production's exit code" 1 $?
    expect_match "production's error" "belongs to cluster m2-" "$(cat run.out)"
    expect_code 0 drill orlop backup setup
    expect "backups" 2 "$(backup_numbers)"
}

case_retention_keeps_the_previous_owners_backups() {
    drill notes_write test
    expect_output 0 "keeping the backups of other clusters" drill orlop backup run
    expect "backups" "2 3" "$(backup_numbers)"
}

case_previous_owner_cannot_write() {
    before=$(find repository -type f | sort)
    restic_hook 'unlock* | key*' "echo \"\$*\" >$test_dir/written"
    expect_output 1 "belongs to cluster m2-" orlop backup run
    expect_output 1 "belongs to cluster m2-" orlop backup prune
    expect_output 1 "belongs to cluster m2-" orlop backup passphrase --passphrase-file - <<<other
    expect_output 1 "belongs to cluster m2-" orlop backup setup
    [ ! -e written ] || fail "restic has run: $(cat written)"
    rm hook
    expect "the repository" "$before" "$(find repository -type f | sort)"
    eventually "belongs to cluster m2-" orlop status
}

case_latest_is_the_clusters_own() {
    notes_write changed
    expect_output 0 "using backup 2 .* also has backup 3" orlop restore notes --from latest --no-snapshot --yes
    expect "production's data" production "$(notes_read)"
}

case_take_back_and_adopt() {
    expect_code 0 orlop backup setup --force
    expect_code 0 orlop backup run
    expect "backups" "3 4" "$(backup_numbers)"
    expect_code 0 orlop backup setup --adopt-backups
    restic_hook 'forget*' 'echo "unable to create lock in backend: repository is already locked by PID 1" >&2; exit 1'
    expect_code 0 orlop backup prune
    expect "backups after the adoption" 4 "$(backup_numbers)"
}

case_writer_without_a_claim() {
    expect_code 0 plain_restic backup --tag orlop,catalog,backup=5 passphrase
    for _ in 1 2; do expect_output 1 "another cluster has written backup 5" orlop backup run; done
}

case_takeover_during_an_upload() {
    expect_code 0 orlop backup setup --force
    # shellcheck disable=SC2016 # the hook expands it
    restic_hook 'backup*app=*' 'echo other | $restic backup --stdin --tag orlop,claim=99,owner=other,adopts=0 >/dev/null'
    expect_output 1 "failed: .*belongs to cluster other" orlop backup run
    number=$(sed -n 's/.*backup \([0-9]*\) failed.*/\1/p' <<<"$out")
    expect "catalogs" 0 "$(plain_restic snapshots --json --tag "catalog,backup=$number" | jq length)"
}

run_cases "$@"
