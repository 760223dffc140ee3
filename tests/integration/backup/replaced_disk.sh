#!/bin/bash
# Another disk is mounted in place of an app's data disk. Backups are incomplete, unless the data has moved with it.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
cd "$test_dir" || exit 1
volume=$ORLOP_STATE_DIR/volumes/mail_data/_data
test_cleanup() { umount -q "$test_dir"/{disk,spare} "$volume" 2>/dev/null; }
# new_disk IMAGE MOUNT-POINT [MKFS-OPTION...]
new_disk() {
    expect_code 0 mkfs.ext4 -q "${@:3}" "$1" 8M
    ! mountpoint -q "$2" || expect_code 0 umount "$2"
    expect_code 0 mount --mkdir -o loop "$1" "$2"
}
expect_refusal() {
    expect_output 1 "incomplete: mail: .*$1 is on another disk" orlop backup run
    remedy=$(grep -m1 'another disk' <<<"$out" | cut -d'`' -f2)
}
node_start >/dev/null
import busybox
cat >compose.yaml <<'YAML'
name: mail
services:
  db: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, volumes: ["./disk:/disk", "data:/data"]}
volumes: {data: {}}
YAML
expect_code 0 orlop up
expect_code 0 orlop stop
new_disk first.img disk
new_disk volume.img "$volume"
mkdir disk/db
touch -d yesterday disk/db/{1..400} "$volume/word"
backup_local "$test_dir/repository"
expect_code 0 orlop backup setup "${repository[@]}" "${keep_one[@]}"
expect_code 0 orlop backup run

case_migration_is_quiet() {
    new_disk copy.img disk -d disk
    rm disk/db/{1..10}
    touch disk/db/{300..500}
    expect_code 0 orlop backup run
}

case_new_device_number_is_quiet() {
    expect_code 0 umount disk
    new_disk spare.img spare # takes the free loop device
    expect_code 0 mount -o loop copy.img disk
    rm disk/db/*
    touch -d yesterday disk/db/word
    expect_code 0 orlop backup run
}

case_reinitialized_bind_mount() {
    new_disk empty.img disk
    mkdir disk/db && touch disk/db/word
    expect_refusal /disk
    expect_output 0 '^3$' orlop backup ls -q
    expect_code 0 eval "$remedy"
}

case_empty_volume() {
    new_disk other.img "$volume"
    expect_output 1 'incomplete: mail: .*volume mail_data is missing' orlop backup run
}

case_reinitialized_volume() {
    touch "$volume/word"
    eventually '^mail_data .* in use' orlop data ls
    expect_refusal mail_data
    expect_code 0 eval "$remedy"
    expect_code 0 orlop backup run
    expect_code 0 umount disk spare "$volume"
}

run_cases "$@"
