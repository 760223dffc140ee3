#!/bin/bash
# The storage of a volume goes away. The service waits instead of starting empty, and each remedy works.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
cd "$test_dir" || exit 1
volumes=$ORLOP_STATE_DIR/volumes
test_cleanup() { umount -q "$volumes/shop_data/_data" "$volumes/shop_data" "$volumes" 2>/dev/null; }
cat >compose.yaml <<'YAML'
name: shop
services:
  db:
    image: busybox
    command: [sh, -c, "test -e /data/word || echo initialized >/data/word; test ! -e /data/crash && exec sleep 1d"]
    stop_signal: SIGKILL
    restart: always
    volumes: ["data:/data"]
volumes: {data: }
YAML
node_start >/dev/null
import busybox

problems() { orlop status --format json | jq -r '.problems[].code'; }
remedy() { orlop status --format json | jq -r '.problems[] | select(.code == "volume.missing") | .remedy | scan("`([^`]*)`")[]'; }
put() { expect_code 0 orlop exec -T db sh -c "echo $1 >/data/word" </dev/null; }
expect_word() {
    wait_until 120 orlop exec -T db true </dev/null || fail "db does not start: $(orlop why db)"
    expect "db's data" "$1" "$(orlop exec -T db cat /data/word </dev/null)"
    eventually '^0$' eval 'problems | grep -c volume.missing'
}
expect_missing() {
    eventually '^volume.missing$' problems
    eventually 'volume shop_data is missing' orlop why db
    expect_empty "running containers" orlop ps --status running -q
}
# while_off COMMAND...: runs it while Orlop and its containers are stopped.
while_off() {
    node_stop >/dev/null
    expect_code 0 "$@"
    node_start >/dev/null
}

case_disk_is_mounted_late() {
    expect_code 0 orlop up
    put precious
    expect_code 0 orlop snapshot create --name saved
    while_off mv "$volumes/shop_data" unmounted
    expect_missing
    expect_code 9 orlop status
    expect_output 0 '^shop_data .* missing' orlop data ls
    expect_output 1 'is missing' orlop snapshot create
    expect_output 1 'is missing' orlop volume create shop_data
    expect_output 6 'is missing' orlop up --force-recreate
    expect_empty "an empty replacement" ls "$volumes"

    mv unmounted "$volumes/shop_data"
    expect_word precious
}

case_empty_mount_point() {
    while_off eval "mv $volumes/shop_data/_data unmounted && mkdir -p $volumes/shop_data/_data/lost+found"
    expect_missing
    expect "the mount point" lost+found "$(ls "$volumes/shop_data/_data")"
    while_off eval "rm -r $volumes/shop_data/_data && mv unmounted $volumes/shop_data/_data"
    expect_word precious
}

case_files_are_restored_by_hand() {
    put archived
    tar -C "$volumes" -cf volumes.tar shop_data || fail tar
    while_off rm -r "$volumes/shop_data"
    expect_missing
    tar -C "$volumes" -xf volumes.tar || fail tar
    expect_word archived
}

case_snapshot_is_restored() {
    while_off rm -r "$volumes/shop_data"
    expect_missing
    expect_code 0 orlop restore --from saved
    expect_word precious
}

case_loss_is_accepted() {
    orlop restore --accept >/dev/null 2>&1 # the restore may be over already
    while_off rm -r "$volumes/shop_data"
    expect_missing
    wait_until 120 eval "$(remedy)" || fail "the remedy: $(eval "$(remedy)" 2>&1)"
    expect_word initialized
}

# Earlier releases kept no records.
case_existing_volume_is_adopted() {
    put old
    while_off rm -r "$ORLOP_STATE_DIR/volume-ids"
    expect_word old
    while_off mv "$volumes/shop_data" unmounted
    expect_missing
    mv unmounted "$volumes/shop_data"
    expect_word old
}

move_to_new_disk() {
    mkdir disk && mount -t tmpfs -o mode=700 disk disk && cp -r --preserve=mode,ownership,timestamps "$volumes/." disk &&
        mount --move disk "$volumes"
}
case_outdated_files_below_the_new_disk() {
    while_off move_to_new_disk
    expect_word old
    put new
    while_off mount --move "$volumes" disk
    expect_missing
    while_off mount --move disk "$volumes"
    expect_word new
}

case_restore_and_clone_on_that_disk() {
    expect_code 0 orlop restore --from saved
    expect_word precious
    expect_code 0 orlop clone shop copy
    expect_output 0 '^precious$' orlop -p copy exec -T db cat /data/word </dev/null
    expect_code 0 orlop -p copy down -v
    eventually '^0$' eval "find $volumes/.swaps -mindepth 1 | wc -l"
}

case_outdated_files_after_a_restore() {
    while_off mount --move "$volumes" disk
    expect_missing
    while_off mount --move disk "$volumes"
    expect_word precious
}

case_that_disk_fills_up() {
    expect_code 0 mount -o remount,size=100m "$volumes"
    eventually '^volume.disk_low$' problems
    expect_code 0 fallocate -l 50MiB "$volumes/shop_data/_data/large"
    eventually 'volume.disk_full' problems
    expect_output 9 'the disk for volumes of node .* is full' orlop status
    expect_output 0 'shop_data .*5[0-9.]+ ?M' orlop system df -v

    expect_code 0 mount -o remount,size=4g "$volumes"
    eventually '^0$' eval 'problems | grep -c volume.disk'
}

own_disk_is_restored() { # MOUNT-POINT
    local data=$volumes/shop_data/_data
    while_off eval "mount -t tmpfs disk $1 && mkdir -p $data && echo mounted | tee $data/word >$data/other"
    expect_word mounted
    expect_code 0 orlop restore shop db --from saved --path /data/word
    expect_word precious
    put changed
    expect_code 0 orlop restore --from saved
    expect_word precious
    eventually '^word$' eval "ls -A $data | xargs"
    expect_code 0 mountpoint -q "$1"

    touch "$data/crash"
    expect_code 0 orlop snapshot create --name broken
    while_off eval "umount $1 && mount -t tmpfs replacement $1"
    expect_missing
    expect_code 6 orlop restore --from broken
    expect_output 6 "volume shop_data is missing" orlop restore --undo --wait-timeout 1
    expect_missing
    expect_code 0 orlop restore --accept
    expect_code 0 orlop snapshot rm broken
    expect_code 0 orlop restore --from saved
    expect_word precious
    eventually '^0$' eval "find $volumes/shop_data -name '.orlop-restore-*' | wc -l"
    while_off eval "umount $1 && touch $data"
}
case_disk_on_the_data_of_one_volume() { own_disk_is_restored "$volumes/shop_data/_data"; }
case_disk_on_one_volume() { own_disk_is_restored "$volumes/shop_data"; }

case_volume_with_its_own_disk_is_not_removed() {
    local data=$volumes/shop_data/_data
    while_off eval "mount -t tmpfs disk $data && echo precious >$data/word"
    expect_word precious
    expect_code 0 orlop down
    expect_output 1 'first unmount the disk' orlop volume rm shop_data
    expect_code 0 mountpoint -q "$data"
    expect_code 0 orlop up
    expect_word precious
    while_off eval "umount $data && touch $data"
}

case_down_forgets_a_missing_volume() {
    while_off rm -r "$volumes/shop_data"
    expect_missing
    expect_code 0 orlop down -v
    expect_code 0 orlop up
    expect_word initialized
}

run_cases "$@"
