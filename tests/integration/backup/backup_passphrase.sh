#!/bin/bash
# The passphrase that a user keeps opens the backups, however its file was saved, and after it is changed.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
cd "$test_dir" || exit 1
restic_intercept restic
node_start >/dev/null
backup_local "$test_dir/repository"
# plan FILE ARGS...: decrypts a catalog with that passphrase file
plan() { orlop restore --cluster --dry-run --force --passphrase-file "$@" "${repository[0]}"; }
setup() { orlop backup setup --passphrase-file - "$test_dir/unused"; }

case_saved_forms() {
    printf '\xef\xbb\xbf%s\r\n' "$passphrase" >bom
    printf '\r\n %s\xc2\xa0\r\n\r\n' "$passphrase" | iconv -f UTF-8 -t UTF-16 >utf16
    expect_code 0 orlop backup setup --schedule "$never" --passphrase-file bom "${repository[0]}"
    expect_code 0 orlop backup run
    expect_code 0 plan passphrase
    expect_code 0 plan utf16
    for file in bom utf16; do expect_code 0 plain_restic -p $file cat config; done
}

case_ambiguous_files() {
    iconv -t UTF-16LE passphrase >unmarked
    expect_output 2 "has several lines" setup <<<$'words\nuser: me'
    expect_output 2 "is not valid UTF-8" setup <<<$'gr\xfcn'
    expect_output 2 "UTF-16 without a byte order mark" orlop backup state --passphrase-file unmarked unused
    expect_code 1 test -e unused
}

case_changed_key() {
    notes_up
    notes_write precious
    expect_code 0 orlop backup setup --schedule "$never" "${repository[@]}"
    echo second-secret >second
    expect_code 0 plain_restic key passwd --new-password-file second
    expect_output 1 "passphrase no longer opens the repository" orlop backup run
    eventually "orlop backup passphrase" orlop status

    restic_hook 'key?remove*' "kill -9 $(holder agent); exit 1"
    expect_output 1 "an old key remains" orlop backup passphrase --passphrase-file second
    expect_code 0 orlop backup passphrase --passphrase-file second
    expect "keys" 2 "$(find repository/keys -type f | wc -l)"
    expect_absent "the audit log" second-secret orlop audit

    node_stop
    rm -rf "$ORLOP_STATE_DIR" "$ORLOP_RUN_DIR"
    node_start >/dev/null
    expect_code 0 orlop restore --cluster --yes --passphrase-file second "${repository[0]}"
    expect "data from before the change" precious "$(notes_read)"
}

case_state_backup_from_utf16() {
    iconv -t UTF-16 passphrase >utf16
    expect_code 0 orlop backup state --passphrase-file utf16 state.backup
    expect_code 0 orlop restore --force --passphrase-file passphrase state.backup
}

run_cases "$@"
