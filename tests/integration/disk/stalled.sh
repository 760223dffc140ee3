#!/bin/bash
# A disk that completes no write is a problem, which ends by itself.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/disk.sh
. "$test_root/tests/lib/disk.sh"
disk_mount "$ORLOP_STATE_DIR"
test_cleanup() { umount "$ORLOP_STATE_DIR"; }
[ "$(findmnt -no FSTYPE "$ORLOP_STATE_DIR")" = ext4 ] || { echo "SKIP: no loop device for a file system that can be frozen"; exit 77; }
node_start
import busybox
echo 'services: {web: {image: busybox, command: [sleep, 1d], stop_grace_period: 0s}}' >"$test_dir/compose.yaml"
expect_code 0 orlop -p shop -f "$test_dir/compose.yaml" up --wait

fsfreeze --freeze "$ORLOP_STATE_DIR" || fail "freeze the disk"
wait_until 120 output_matches 'node.disk_stalled' timeout 10 "$ORLOP_BUILD/cli/orlop" status --format json
reported=$?
status=$(timeout 10 "$ORLOP_BUILD/cli/orlop" status 2>&1)
fsfreeze --unfreeze "$ORLOP_STATE_DIR"
[ $reported = 0 ] || fail "the stalled disk is no problem: $status"

wait_until 120 orlop status >/dev/null || fail "the problem stays: $(orlop status)"
expect_code 0 orlop -p shop down
