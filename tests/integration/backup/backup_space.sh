#!/bin/bash
# Backups and restores on an ext4 disk that one volume fills to 70 %. ORLOP_TEST_RESTIC names another restic.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
cd "$test_dir" || exit 1
restic_intercept "${ORLOP_TEST_RESTIC:-restic}"
restic version
test_cleanup() { ! mountpoint -q "$ORLOP_STATE_DIR" || umount -R "$ORLOP_STATE_DIR"; }
mount_new_disk() {
    mkdir -p "$ORLOP_STATE_DIR"
    expect_code 0 mkfs.ext4 -q -F -m 0 -b 4096 -N 8192 "$1" 560M
    expect_code 0 mount -o loop "$1" "$ORLOP_STATE_DIR"
    chmod 0700 "$ORLOP_STATE_DIR"
}
data=$ORLOP_STATE_DIR/volumes/notes_data/_data
describe() { (cd "$data" && find . -type f -printf '%p %M %n %s %T@\n' -exec cksum {} + | sort); }
saved() { plain_restic dump --no-lock --quiet --tag app=notes latest "/notes/volume-notes_data/data/$1"; }

mount_new_disk first.img
# As with a volume that has a quota, downloaded files cannot be linked into place on this disk.
mkdir "$ORLOP_STATE_DIR/snapshots"
expect_code 0 mount --bind "$ORLOP_STATE_DIR"/snapshots{,}
node_start >/dev/null
backup_local "$test_dir/repository"
notes_up
notes_write precious
expect_code 0 orlop backup setup "${repository[@]}" --schedule "$never"
odd='a [b]*\c'
mkdir "$data/$odd" && echo linked >"$data/0" && ln "$data/0" "$data/$odd/link" && echo 1 | tee "$data/debit" >"$data/credit"
# restic deduplicates the repeated block. The snapshot store cannot, because of its odd length.
head -c 8000001 /dev/urandom >block
until [ "$(df --output=pcent "$data" | tr -dc 0-9)" -ge 70 ]; do cat block >>"$data/large"; done

# The hook runs between the pause and the upload.
case_files_change_after_the_pause() {
    restic_hook 'backup*app=notes*' "echo 2 | tee $data/debit >$data/credit; echo new >$data/receipt"
    expect_output 0 "trying again: .* changed before it was uploaded" orlop backup run
    expect "the saved files" "2 2 new" "$(saved debit) $(saved credit) $(saved receipt)"
}

case_files_in_use_are_copied() {
    echo 3 >"$data/debit"
    restic_hook 'backup*app=notes*' "echo 4 | tee $data/debit >$data/credit"
    expect_code 0 orlop backup run
    expect "the saved files" "3 2" "$(saved debit) $(saved credit)"
}

# The number differs between backups, and would make each directory listing new.
case_device_number_is_omitted_if_restic_can() {
    local tree stored=true
    ! output_matches device-id-for-hardlinks restic features || stored=false
    tree=$(plain_restic snapshots --no-lock --json --tag app=notes | jq -r 'last.tree')
    expect "a stored device number" $stored "$(plain_restic cat --no-lock --quiet blob "$tree" | jq '.nodes[0] | has("device_id")')"
}

case_status_warns() {
    eventually "too little disk space to restore notes" orlop status
    expect_output 1 "too full" orlop restore --yes notes --from latest
    expect "the data" 4 "$(cat "$data/debit")"
}

case_one_path() {
    rm -r "${data:?}/$odd"
    expect_code 0 orlop restore --yes notes db --from latest --path "/data/$odd" --allow data-loss:notes # no room for a snapshot
    expect "the files" "linked 4" "$(cat "$data/$odd/link" "$data/debit" | xargs)"
    expect_output 5 'does not have "typo"' orlop restore --yes notes db --from latest --path /data/typo
}

case_app_needs_room_for_one_copy() {
    expect_code 0 orlop backup run
    describe >expected
    rm "$data/large" && sync -f "$data"
    wait_until 60 lacks_problem "too little disk space" || fail "the warning stays: $(orlop status)"
    expect_code 0 orlop restore --yes notes --from latest --allow data-loss:notes # no room for a snapshot
    expect "the files" "$(cat expected)" "$(describe)"
}

case_empty_node() {
    [ -e expected ] || { expect_code 0 orlop backup run && describe >expected; }
    node_stop >/dev/null
    umount -R "$ORLOP_STATE_DIR" && rm -rf first.img "$ORLOP_RUN_DIR"
    mount_new_disk second.img
    node_start >/dev/null
    expect_code 0 orlop restore --cluster --yes "${repository[@]}"
    expect "the files" "$(cat expected)" "$(describe)"
    expect "the app's data" precious "$(notes_read)"
}

case_fetch_needs_room_for_one_copy() {
    rm "$data/large" && sync -f "$data"
    expect_code 0 orlop backup fetch notes
}

run_cases "$@"
