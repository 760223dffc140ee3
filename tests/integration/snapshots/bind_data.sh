#!/bin/bash
# A backup saves or names what is in bind mounts, and a restore brings back missing host paths. Also a clone over HTTP.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
cd "$test_dir" && mkdir -p shop/data/{photos,inner} || exit 1
test_cleanup() { umount -q "$test_dir/shop/data/photos" "$test_dir"/album/disk{/photos,} 2>/dev/null; }
shop() { orlop -p shop "$@"; }
files() { shop exec -T db cat /data/value /inner/value /db.conf | xargs; }
restore() {
    expect_code 0 orlop restore shop --from latest --no-snapshot --yes "$@"
    orlop restore shop --accept >/dev/null 2>&1 # it may be over already
}
node_start >/dev/null
import busybox
echo saved | tee shop/data/value shop/data/inner/value >shop/db.conf
truncate -s 257M shop/film
cat >shop/compose.yaml <<'YAML'
x-base: &base {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL}
services:
  db: {<<: *base, volumes: ["./data:/data", "./data/inner:/inner", "./db.conf:/db.conf:ro"]}
  player: {<<: *base, volumes: ["./film:/film:ro"]}
YAML
expect_code 0 orlop -f shop/compose.yaml up
backup_local "$test_dir/repository"
expect_code 0 orlop backup setup "${repository[@]}" --schedule "$never"
wait_until 60 backup_is_idle || fail "the backup does not end"

case_renamed_directory_fails_snapshots_and_backups() {
    mv shop renamed
    expect_output 1 "shop/data was moved or replaced while db uses it" shop snapshot create --binds
    mkdir -p shop/data
    expect_output 1 "shop/data was moved or replaced" shop snapshot create --binds
    expect_output 1 "incomplete: shop: .*shop/data was moved or replaced" orlop backup run
    rm -r shop && mv renamed shop
}

case_omissions_are_named() {
    mount -t tmpfs disk shop/data/photos || fail "mount"
    expect_code 0 orlop backup run
    umount shop/data/photos
    expect_output 0 "shop/data: the file system mounted at photos" orlop backup status
    expect_match "a large read-only file" "shop/film: it is read-only and over 256 MiB" "$out"
}

case_http_clone_takes_its_own_snapshot() {
    local token request='{"app": "shop", "name": "copy", "binds": true, "request": {"client": "000102030405060708090a0b0c0d0e0f", "number": 1}}'
    token=$(orlop token create --api --role admin 2>/dev/null)
    # shellcheck disable=SC2317 # called by the assertions
    api() { curl -sS --noproxy '*' --fail-with-body -H "Authorization: Bearer $token" "http://127.0.0.1:738/api/v1/$1" -d "$2"; }
    wait_until 60 api whoami '{}' || fail "the HTTP API does not respond"
    expect_output 22 "no such app" api app-clone '{"app": "none", "name": "copy"}'
    expect_code 0 api app-clone "$request"
    eventually '^saved$' orlop -p copy exec -T db cat /data/value
    expect_code 0 api app-clone "$request"
    expect_empty "temporary snapshots" orlop snapshot ls -q
    expect_code 0 orlop -p copy down -v
}

case_rollback_keeps_files_and_fills_an_empty_directory() {
    echo edited | tee shop/data/value >shop/db.conf
    rm shop/data/inner/value
    restore --no-binds
    expect "the files" "edited saved edited" "$(files)"
    restore
    expect "the files after --binds" "saved saved edited" "$(files)"
}

case_rollback_restores_deleted_paths() {
    expect_code 0 shop down
    rm -r shop/data shop/db.conf
    restore --no-binds
    expect "the files" "saved saved saved" "$(files)"
}

# The bind mount is the root of one disk, and has another disk below it.
case_restore_leaves_mounts_in_place() {
    words() { orlop -p album exec -T db cat /data/word /data/photos/word | xargs; }
    expect_code 0 mount --mkdir -t tmpfs disk album/disk
    expect_code 0 mount --mkdir -t tmpfs disk album/disk/photos
    echo saved >album/disk/word
    cat >album/compose.yaml <<'YAML'
services:
  db: {image: busybox, command: [sh, -c, "chown -R 7 /data; ! rm /data/photos/crash && sleep 1d"], stop_signal: SIGKILL, volumes: ["./disk:/data"]}
YAML
    expect_code 0 orlop -f album/compose.yaml up
    expect_code 0 orlop backup run
    echo edited | tee album/disk/{word,extra} >album/disk/photos/word

    touch album/disk/photos/crash
    orlop restore album --from latest --no-snapshot # it stays open, because db exits
    expect "the file before the undo" saved "$(cat album/disk/word)"
    expect_code 0 orlop restore album --undo
    eventually '^edited edited$' words

    expect_code 0 orlop restore album db --from latest --path /data/word --no-snapshot
    expect "one path" "saved edited edited" "$(words) $(cat album/disk/extra)"
    expect_output 0 "mounted at photos" orlop restore album --from latest
    expect "the files" "saved edited" "$(words)"
    eventually '^photos, word$' ls -Am album/disk
    expect_code 0 orlop -p album down -v
    expect_code 0 umount -R album/disk
    expect_code 0 orlop backup run
}

# player cannot start without its film, so the restore of the app stays open.
case_cluster_restore_has_project_files_and_no_undo() {
    node_stop
    rm -rf shop "${ORLOP_STATE_DIR:?}"
    node_start >/dev/null
    expect_output 0 "not in the backup: .*shop/film" orlop restore --cluster --yes "${repository[@]}"
    eventually '^saved saved saved$' files
    expect_output 1 "cannot be undone" orlop restore shop --undo
    ! output_matches --undo shop why || fail "why offers an undo"
}

run_cases "$@"
