#!/bin/bash
# Today's programs restore the state backups, snapshots, exports and restic repositories that each release has written.
# stored/make_backups describes the fixtures.
export ORLOP_NODE=first TOKEN=sesame
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/backup.sh"
stored=$test_root/tests/integration/upgrade/stored
# shellcheck source=stored/app.sh
. "$stored/app.sh"
test_cleanup() { umount "$project"; }

# for_releases OLDEST FUNCTION: calls it for each $version, with its fixture unpacked and without a node.
for_releases() {
    local fixture
    [ -e "$stored/backups/$1.tar.xz" ] || fail "there is no fixture of $1"
    for fixture in "$stored"/backups/*.tar.xz; do
        version=$(basename "$fixture" .tar.xz)
        since "$1" || continue
        echo "== $2: $version"
        [ ! -d "$ORLOP_RUN_DIR" ] || node_stop
        rm -rf "$ORLOP_STATE_DIR" "$ORLOP_RUN_DIR" "${project:?}"/*
        mkdir -m 700 "$ORLOP_STATE_DIR" && tar --xattrs --xattrs-include='*' -xJf "$fixture" || fail "cannot unpack $fixture"
        "$2"
    done
}
wait_for_app() {
    wait_until 60 container_process && process=$(container_process) || fail "the app does not run: $(orlop why db 2>&1)"
}
# compare_data DIRECTORY...
compare_data() {
    wait_for_app
    expect "the files in $*" "$(cd expected && cat "$@")" "$("$stored/describe" "$process/root" "$@")"
}
# The app runs only if its node has got its label back, too.
compare_state() {
    wait_for_app
    expect "a secret of the cluster" "old password" "$(cat "$process/root/run/secrets/password")"
    expect "a secret of the app" sesame "$(cat "$process/root/run/secrets/token")"
    expect_code 0 grep -qzx REVISION=2 "$process/environ"
    expect_output 0 '^1 ' orlop app history
}
# roll_back SNAPSHOT
roll_back() {
    local options=() directories=(named anonymous layer)
    if since 0.4.0; then directories+=(bound); else options=(--no-binds); fi
    expect_code 0 orlop restore --from "$1" --no-snapshot --yes "${options[@]}"
    compare_data "${directories[@]}"
}
# restore_state_file ARGUMENT...: if the backup has a record of the anonymous volumes, the app waits until their loss is accepted.
restore_state_file() {
    expect_code 0 orlop restore "$@"
    wait_until 60 eval 'container_process || orlop data rm --node first saved-db-1' || fail "$(orlop why db 2>&1)"
}
# A state backup has no images or volumes.
start_from_state_backup() {
    mv node/{images,volumes} "$ORLOP_STATE_DIR"
    node_start
    restore_state_file state.plain
    compare_state
}

restore_state() {
    local key option
    start_from_state_backup
    since 0.3.0 || return 0
    for key in identity passphrase*; do
        [ "$key" = identity ] && option=--identity || option=--passphrase-file
        expect_code 0 orlop down
        expect_code 0 orlop secret rm password
        restore_state_file "$option" "$key" "state.$key"
        compare_state
    done
}
case_state_backups() { for_releases 0.2.0 restore_state; }

restore_snapshot() {
    mv node/* "$ORLOP_STATE_DIR"
    node_start
    compare_state
    expect "the data before the rollback" newer "$(cat "$process/root/named/note")"
    roll_back good
    # Only the cluster that has signed an export accepts it without --foreign.
    expect_code 0 orlop snapshot import --name signed exported.snapshot
}
case_snapshots() { for_releases 0.3.0 restore_snapshot; }

import_file() {
    start_from_state_backup
    expect_code 0 orlop snapshot import --foreign --name imported exported.snapshot
    roll_back imported
}
case_exported_snapshots() { for_releases 0.3.0 import_file; }

import_s3_object() {
    local options=()
    start_from_state_backup
    since 0.4.0 || options=(--keys node/cluster) # later state backups include the key
    expect_code 0 orlop snapshot import --name imported "${options[@]}" s3.snapshot
    roll_back imported
}
case_s3_copies() { for_releases 0.3.0 import_s3_object; }

import_container() {
    node_start
    expect_code 0 orlop image import container.tar exported
    expect_code 0 orlop -p saved -f - up <<<'services: {db: {image: exported, command: /tiny, stop_signal: SIGKILL}}'
    wait_for_app
    expect "a file of the container" "in layer" "$(cat "$process/root/layer/note")"
}
case_exported_containers() { for_releases 0.2.0 import_container; }

restore_cluster() {
    rm -r bound
    node_start
    expect_code 0 orlop restore --cluster --yes --passphrase-file passphrase "$project/repository"
    compare_state
    compare_data named anonymous bound
    [ "$version" != 0.4.0 ] || adopt_repository
}
# Without the claim of the setup, the repository is as an upgraded cluster finds it: it has no owner.
adopt_repository() {
    touch "$test_dir/before-setup"
    expect_code 0 orlop backup setup --schedule "$never"
    rm "$(find repository/snapshots -type f -newer "$test_dir/before-setup")" || fail "there is no claim"
    expect_code 0 orlop backup run
    expect "backups of other clusters" 0 "$(backup_field foreign_backups)"
    expect "the owners" "$(backup_field cluster_id)" "$(orlop backup ls --format json | jq -r '.[].owner' | sort -u)"
}
case_cluster_backups() { for_releases 0.4.0 restore_cluster; }

restore_copied_cluster() {
    rm -r bound
    passphrase=$(cat passphrase)
    cp passphrase "$test_dir/passphrase"
    repository=("$project/repository")
    backup_copy "$project/copy"
    rm -r repository
    node_start
    expect_code 0 orlop restore --cluster --yes "${repository[@]}"
    compare_data named anonymous bound
}
case_copied_cluster_backups() { for_releases 0.4.0 restore_copied_cluster; }

run_cases "$@"
