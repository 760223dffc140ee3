#!/bin/bash
# Repositories that restic itself has copied, repaired or locked. Each case continues from the previous one.
# `restic repair` needs a recent restic; ORLOP_TEST_RESTIC names another one.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
# shellcheck source=tests/lib/s3.sh
. "$test_root/tests/lib/s3.sh"
s3_require
case_variables+=(repository)
cd "$test_dir" || exit 1
restic_intercept "${ORLOP_TEST_RESTIC:-${s3_program%/*}/restic}"
test_cleanup() { umount -q "$test_dir/offsite" 2>/dev/null; }
node_start >/dev/null
backup_local "$test_dir/first"
expect_code 0 orlop backup setup "${repository[@]}" --schedule "$never"
notes_up
mkdir -p site/uploads
echo "{name: site, services: {web: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL,
    volumes: ['./uploads:/uploads']}}}" >site/compose.yaml
expect_code 0 orlop -f site/compose.yaml up
echo photo >site/uploads/photo
for word in one two; do
    notes_write $word
    expect_code 0 orlop backup run
done

lose_cluster() {
    node_stop
    rm -rf "$ORLOP_STATE_DIR" "$ORLOP_RUN_DIR" site/uploads
    node_start >/dev/null
}
dry_run() { orlop restore --cluster --dry-run "${repository[@]}" "$@"; }
# damage_and_repair BLOB OPTIONS...: loses one blob, and follows the advice of `restic check`
damage_and_repair() {
    local index pack offset
    read -r pack offset < <(for index in "${repository[0]}"/index/*; do plain_restic cat index --quiet "${index##*/}"; done |
        jq -r --arg id "$1" '.packs[] | "\(.id) \(.blobs[] | select(.id == $id).offset)"')
    printf damaged | dd of="${repository[0]}/data/${pack::2}/$pack" bs=1 seek=$((offset + 16)) conv=notrunc status=none
    expect_code 0 plain_restic repair packs "$pack"
    expect_code 0 plain_restic repair snapshots "${@:2}"
}

case_listings_do_not_grow_with_the_apps() {
    echo "echo \"\$1\" >>$test_dir/commands" >hook
    expect_code 0 orlop backup setup --keep-last 2 --keep-daily 0 --keep-weekly 0 --keep-monthly 0
    notes_write three
    : >commands
    expect_code 0 orlop backup run
    rm hook
    expect "listings, before the first upload and before the catalog" 2 "$(grep -c snapshots commands)"
    expect "backups" "2 3" "$(backup_numbers)"
}

case_expiry_waits_for_a_lock() {
    mkfifo input
    plain_restic backup --stdin <>input >/dev/null 2>&1 &
    local other=$!
    wait_until 60 compgen -G "first/locks/*" || fail "the other restic takes no lock"
    notes_write four
    orlop backup run >run.out 2>&1 &
    local run=$!
    wait_until 60 grep -q "waiting up to 5 minutes" run.out
    local waited=$?
    # The lock stays, as that of a process that has crashed.
    kill -9 "$(plain_restic --no-lock cat lock "$(basename first/locks/* | head -n 1)" | jq .pid)"
    wait $other
    [ $waited = 0 ] || fail "the backup does not wait: $(cat run.out)"
    wait $run || fail "the backup has failed: $(cat run.out)"
    expect "backups" "3 4" "$(backup_numbers)"
}

case_cluster_moves_to_a_copy() {
    backup_copy "$test_dir/second"
    rm -r first
    expect_code 0 orlop backup setup "${repository[@]}"
    expect_code 0 orlop restore notes db --yes --from 3 --path /data/word
    expect "the restored path" three "$(notes_read)"
    notes_write five
    expect_code 0 orlop backup run
    expect "backups" "4 5" "$(backup_numbers)"
}

case_read_only_copy() {
    backup_copy "$test_dir/offsite"
    rm -r second
    expect_code 0 mount --bind -o ro offsite offsite
    lose_cluster
    mkdir site/uploads && touch site/uploads/stray
    expect_output 1 "site cannot be restored: .*uploads has data already" dry_run
    rm -r site/uploads
    expect_output 0 "backup 5 can be restored" dry_run
    expect_empty "images after the dry run" orlop image ls -q
    expect_code 0 orlop restore --cluster --yes "${repository[@]}"
    expect "the restored data" "five photo" "$(notes_read) $(cat site/uploads/photo)"
    expect_code 0 orlop backup verify notes
    expect_code 0 orlop restore notes --yes --from 4
    expect "the data of a backup that was copied twice" four "$(notes_read)"
    expect_code 0 umount offsite
}

case_backups_resume_in_the_copy() {
    expect_code 0 orlop backup setup --adopt-backups
    notes_write six
    echo newer >site/uploads/photo
    expect_code 0 orlop backup run
    expect "backups" "5 6" "$(backup_numbers)"
    expect "snapshots of the expired backup" 0 "$(plain_restic snapshots --json --tag backup=4 | jq length)"
}

case_copy_lacks_a_snapshot() {
    backup_copy "$test_dir/damaged"
    expect_code 0 plain_restic forget "$(plain_restic snapshots --json --tag backup=5,app=notes | jq -r '.[].id')"
    expect "backups" "5 no 6 yes" "$(orlop backup ls "${repository[@]}" --format '{{.Number}} {{.Complete}}' | xargs)"
    expect_output 1 "notes cannot be restored: the repository lacks" dry_run --force --from 5
}

# The app keeps its intact volume. Its snapshot then has neither the catalog's ID nor that as its `original`.
case_repaired_copy() {
    expect_code 0 orlop -p notes -f - up <<<'{volumes: {data: {}, logs: {}}, services: {
        db: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL, volumes: ["data:/data"]},
        log: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL, volumes: ["logs:/logs"]}}}'
    expect_code 0 orlop -p notes exec -T log sh -c 'echo lost >/logs/line; echo intact >/logs/other'
    notes_write seven
    expect_code 0 orlop backup run
    repository=("$test_dir/offsite")
    backup_copy "$test_dir/repaired"
    damage_and_repair "$(sha256sum <<<lost | cut -c-64)" --forget
    expect_code 0 orlop backup setup "${repository[@]}"
    expect_output 1 "notes cannot be restored: .*damaged" dry_run --force
    expect_output 1 "damaged" orlop restore notes log --yes --from 7
    expect_code 0 orlop restore notes log --yes --from 7 --path /logs/other
    notes_write changed
    expect_code 0 orlop restore notes db --yes --from 7
    expect "the intact volume" seven "$(notes_read)"
}

# Without --forget, the repair leaves two snapshots of each catalog.
case_repair_has_lost_an_image() {
    local tree
    tree=$(plain_restic snapshots --json --tag catalog,backup=6 | jq -r '.[0].tree')
    tree=$(plain_restic cat blob "$tree" | jq -r '.nodes[] | select(.name == "images").subtree')
    damage_and_repair "$(plain_restic cat blob "$tree" | jq -r '.nodes[0].content[0]')"
    expect "backups" "6 7" "$(backup_numbers)"
    expect_code 0 orlop backup prune
    lose_cluster
    expect_output 1 "the images cannot be restored" dry_run --from 6
    expect_output 1 "image .*busybox.* is damaged" orlop restore --cluster --yes --from 6 "${repository[@]}"
    expect "the restored host path" newer "$(cat site/uploads/photo)"
    import busybox
    expect "the restored volume" six "$(notes_read)"
}

run_cases "$@"
