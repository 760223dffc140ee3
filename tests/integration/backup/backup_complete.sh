#!/bin/bash
# Snapshots, backups and clones have all that a service can write on its node's disks. A backup that lacks any of it is
# incomplete, unless that has `backup: false`.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
# shellcheck source=tests/lib/disk.sh
. "$test_root/tests/lib/disk.sh"
srv=$test_dir/srv
test_cleanup() { umount -q "$srv/files/disk" 2>/dev/null; }
mkdir -p "$test_dir/project" "$srv" && cd "$test_dir/project" || exit 1
node_start >/dev/null
import busybox
backup_local "$test_dir/repository"
expect_output 0 "Data to back up" orlop backup setup "${repository[@]}" --schedule "$never"

expect_output 2 "use --passphrase-file, --recipient or --unencrypted" orlop backup state saved </dev/null

up() { # APP MOUNTS [TOP-LEVEL-KEYS]
    echo "{services: {db: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL, volumes: [$2]}}, ${3-}}" >"$1.yaml"
    expect_code 0 orlop -p "$1" -f "$1.yaml" up
}
run() { wait_until 60 orlop -p "$1" exec -T db true && orlop -p "$1" exec -T db sh -c "$2"; } # APP COMMAND
down() { for app; do expect_code 0 orlop -p "$app" down -v; done; }
restore() { # APP SOURCE
    expect_code 0 orlop restore "$1" --from "$2" --yes --no-snapshot
    orlop restore "$1" --accept >/dev/null 2>&1 # it may be over already
}
excluded() { echo "{type: bind, source: $1, target: $2, x-orlop: {backup: false}}"; } # SOURCE TARGET

case_snapshots_backups_and_clones_have_the_same_data() {
    write() { expect_code 0 run "$1" "echo $2 | tee /outside/word /project/word /volume/word"; }
    words() { run "$1" 'cat /outside/word /project/word /volume/word' | xargs; }
    up shop "'$srv/postgres:/outside', './data:/project', 'uploads:/volume'" "volumes: {uploads: {}}"
    write shop good
    head -c 3M /dev/urandom >"$srv/postgres/table"
    expect_output 0 "$srv/postgres +bind +shop .* 3\.[0-9]+ ?Mi?B" orlop backup run --dry-run
    expect_empty "backups after a dry run" orlop backup ls -q

    expect_code 0 orlop snapshot create --name good shop
    expect_absent "the snapshot's omissions" "not included" echo "$out"
    expect_output 0 "is complete" orlop backup run
    expect_match "the plan comes first" "^NAME" "$(head -1 <<<"$out")"
    for source in good latest; do
        write shop ruined
        restore shop $source
        expect "the data from $source" "good good good" "$(words shop)"
    done

    write shop current
    expect_code 0 orlop clone shop copy
    expect "the clone's data" "current current current" "$(words copy)"
    expect_code 0 orlop -p copy -f shop.yaml up
    expect_code 0 orlop snapshot create --name of-copy copy
    write copy cloned
    expect "the original beside its clone" "current current current" "$(words shop)"
    write shop newer
    restore copy of-copy
    expect "the original after a restore of its clone" "newer newer newer" "$(words shop)"
    down copy shop
    expect_code 0 orlop snapshot rm good of-copy
}

case_test_restore_writes_to_a_copy() {
    echo "services: {db: {image: busybox, command: [sh, -c, 'echo started >>/data/log; sleep inf'], stop_signal: SIGKILL,
        volumes: ['$srv/log:/data']}}" >drill.yaml
    expect_code 0 orlop -p drill -f drill.yaml up
    eventually '^started$' cat "$srv/log/log"
    expect_code 0 orlop backup run
    expect_code 0 orlop backup verify drill
    expect_absent "the skipped services" "kipped|not run" echo "$out"
    expect "the original's log" started "$(cat "$srv/log/log")"
    down drill
}

case_clone_never_restores_a_path_of_its_original() {
    up origin "'$srv/origin:/data'" && expect_code 0 orlop clone origin reader
    up origin "'$srv/origin:/data', '$srv/later:/later'"
    echo "services: {db: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL, volumes: ['$srv/later:/later:ro'],
        x-orlop: {snapshot: {binds: ['$srv/later']}}}}" >reader.yaml
    expect_code 0 orlop -p reader -f reader.yaml up
    expect_code 0 orlop snapshot create --name of-reader reader
    echo precious >"$srv/later/word"
    expect_code 0 orlop -p origin stop
    restore reader of-reader
    expect "the original's file" precious "$(cat "$srv/later/word")"
    down reader origin
    expect_code 0 orlop snapshot rm of-reader
}

case_system_paths_and_excluded_mounts_are_left_out() {
    mkdir "$srv/media"
    up media "'$srv/settings:/settings', $(excluded "$srv/media" /media), '/usr/share:/share',
        {type: volume, source: cache, target: /cache, x-orlop: {backup: false}}" "volumes: {cache: {}}"
    expect_output 0 "not saved: volume media_cache, because .*backup: false" orlop backup run --dry-run
    expect_output 0 "is complete" orlop backup run
    expect_match "the system path" "not saved: media: .*/usr/share" "$out"
    expect_match "the excluded mount" "not saved: media: .*/media, which has .backup: false" "$out"
    expect_absent "the plan" "(srv/media|media_cache|/usr/share) +(bind|volume)" echo "$out"
    expect_output 0 "srv-settings" plain_restic ls --tag app=media latest
    expect_absent "the saved directories" "srv-media|media_cache|usr-share" echo "$out"
    expect_output 0 "not included: db: the bind mount at /media" orlop snapshot create --name media media
    expect_output 1 "would write to the same files" orlop clone media copy
    down media
    expect_code 0 orlop snapshot rm media
}

case_disk_below_a_bind_mount() {
    ORLOP_DISK_FS=ext4 disk_mount "$srv/files/disk" 8 64
    if [ "$(stat -f -c %T "$srv/files/disk")" = tmpfs ]; then
        skip_case "a disk below a bind mount: no loop device"
        return
    fi
    up files "'$srv/files:/files'"
    expect_output 1 "incomplete: files: .*mounted at disk" orlop backup run
    has_problem backup.failed || fail "status does not report the incomplete backup"
    up files "'$srv/files:/files', '$srv/files/disk:/disk'"
    expect_output 1 "incomplete: files: .* is not saved" orlop backup run
    up files "'$srv/files:/files', $(excluded "$srv/files/disk" /files/disk)"
    expect_output 0 "is complete" orlop backup run
    down files
    expect_code 0 umount "$srv/files/disk"
}

case_volume_in_a_host_path() {
    mkdir "$srv/bound"
    local options="volumes: {data: {driver_opts: {type: none, o: bind, device: $srv/bound}}}"
    up bound "'data:/data:ro'" "$options"
    expect_output 0 "is complete" orlop backup run
    up bound "'data:/data'" "$options"
    expect_output 1 "incomplete: bound: volume bound_data is not saved" orlop backup run
    down bound

    expect_code 0 orlop volume create -o type=none -o o=bind -o "device=$srv/bound" manual
    up bound "'manual:/data'" "volumes: {manual: {external: true}}"
    expect_output 1 "incomplete: bound: volume manual is not saved" orlop backup run
    down bound
    expect_code 0 orlop volume rm manual
}

case_snapshot_has_a_shared_volume() {
    up owner "'data:/data'" "volumes: {data: {}}"
    up guest "'owner_data:/data:ro'" "volumes: {owner_data: {external: true}}"
    expect_code 0 run owner 'echo good >/data/word'
    expect_output 0 "not included: volume owner_data, which is saved with app owner" orlop snapshot create --name guest guest
    expect_code 0 orlop snapshot create --name owner owner
    expect_code 0 run owner 'echo ruined >/data/word'
    expect_code 0 orlop -p guest stop
    restore owner owner
    expect "the volume" good "$(run owner 'cat /data/word')"
    down guest owner
    expect_code 0 orlop snapshot rm guest owner
}

# Last, because backups are paused afterwards. The apps are restored in the order of their names, unless their paths overlap.
case_cluster_restore_with_shared_host_paths() {
    words() { for app in a-reader b-inner c-outer d-same; do run $app 'find /data -name word | sort | xargs cat'; done | xargs; }
    mkdir -p "$srv/shared/inner"
    echo outer >"$srv/shared/word" && echo inner >"$srv/shared/inner/word"
    up a-reader "'$srv/shared:/data:ro'"
    up b-inner "'$srv/shared/inner:/data'"
    up c-outer "'$srv/shared:/data'"
    up d-same "'$srv/shared:/data'"
    local saved="inner outer inner inner outer inner outer"
    expect_output 0 "is complete" orlop backup run

    node_stop
    rm -rf "$ORLOP_STATE_DIR" "$ORLOP_RUN_DIR" "$srv/shared"
    node_start >/dev/null
    expect_code 0 orlop restore --cluster --yes "${repository[@]}"
    expect "the data in a new cluster" "$saved" "$(words)"

    echo ruined | tee "$srv"/shared/{,inner/}word >/dev/null
    expect_code 0 orlop restore --cluster --yes --force --again "${repository[@]}"
    eventually "^$saved$" words # the replaced files stay until the apps have run
}

run_cases "$@"
