#!/bin/bash
# Kills an agent, the leader, restic or the S3 server at a random moment of a backup. Each time, the newest backup must
# still restore, and the next one must succeed without help. Then the repository's disk fills up.
# ORLOP_BACKUP_KILLS (50), ORLOP_SEED
. "$(dirname "$0")/../lib/cluster.sh"
. "$test_root/tests/lib/backup.sh"
. "$test_root/tests/lib/disk.sh"
. "$test_root/tests/lib/s3.sh"
s3_require
seed=${ORLOP_SEED:-$RANDOM}
echo "ORLOP_SEED=$seed"
RANDOM=$seed
mkdir "$test_dir/small" && mount -t tmpfs -o size=32m small "$test_dir/small" || fail "cannot mount a tmpfs"
test_cleanup() { s3_kill; umount "$test_dir/small"; }
cluster_new 3
orlop() { on 1 env orlop "$@"; }
s3_start 192.0.2.254
backup_s3
cd "$test_dir" || exit 1
cat >compose.yaml <<'YAML'
name: notes
services:
  db:
    image: busybox
    command: [sleep, "9999"]
    stop_signal: SIGKILL
    volumes: ["data:/data"]
    deploy: {placement: {constraints: [node.hostname == m2]}}
volumes: {data: }
YAML
import busybox
expect_code 0 orlop up
expect_code 0 orlop backup setup "${repository[@]}" --schedule "$never" --keep-last 2 --keep-daily 0 --keep-weekly 0 --keep-monthly 0
file=$test_dir/2/state/volumes/notes_data/_data/file
change() { head -c 4000000 /dev/urandom >"$file"; }
now_ms() { echo $((${EPOCHREALTIME/./} / 1000)); }
good_backup() {
    local start
    change
    start=$(now_ms)
    expect_code 0 orlop backup run
    duration_ms=$(($(now_ms) - start)) checksum=$(cksum <"$file")
    number=$(sed -n 's/.*backup \([0-9]*\) is complete.*/\1/p' <<<"$out")
}
restores() {
    expect_code 0 orlop backup fetch --from "$number" --name fetched notes
    expect_code 0 orlop restore --from fetched --no-snapshot --yes
    expect "the data of backup $number" "$checksum" "$(cksum <"$file")"
    expect_code 0 orlop snapshot rm fetched
}
is_running() { kill -0 "$client" 2>/dev/null; }
is_settled() { cluster_is 3 3 && orlop exec -T db true && backup_is_idle; }
# strike VICTIM: false if the backup has ended before.
strike() {
    local pid
    is_running || return 1
    case $1 in
    agent) kill -9 "${agents[RANDOM % 2]}" ;;
    leader) kill -9 "$scheduler" ;;
    s3) s3_kill; s3_start 192.0.2.254 ;;
    restic)
        until pid=$(pgrep -n -x -P "${agents[0]},${agents[1]}" restic) && kill -9 "$pid"; do
            is_running || return 1
            nap 0.05
        done
        ;;
    esac
}

good_backup
victims=(agent leader restic s3)
for ((kills = 0; kills < ${ORLOP_BACKUP_KILLS:-50};)); do
    lead=$(leader)
    agents=("$(as 2 holder agent)" "$(as "$lead" holder agent)") scheduler=$(as "$lead" holder scheduler)
    victim=${victims[kills % 4]} delay_ms=$((RANDOM * duration_ms / 32768))
    change
    orlop backup run >run.out 2>&1 &
    client=$!
    nap "$((delay_ms / 1000)).$(printf %03d $((delay_ms % 1000)))"
    if strike "$victim"; then kills=$((kills + 1)); else victim=nothing; fi
    wait "$client"
    echo "$kills: killed $victim after $delay_ms ms: $(tail -n 2 run.out | tr '\n' ' ')"
    wait_until 60 is_settled || fail "the cluster does not recover: $(orlop status)"
    [ "$victim" = nothing ] || restores
    good_backup
done
expect_code 0 plain_restic check --no-lock --read-data
mapfile -t temporary < <(existing "$test_dir"/[123]/{state/backup/tmp,run/backup})
[ ${#temporary[@]} != 0 ] || fail "no node has a directory for temporary files"
expect_empty "temporary files" find "${temporary[@]}" -mindepth 1

echo "== a full repository"
backup_local "$test_dir/small/repository"
expect_code 0 orlop backup setup "${repository[@]}"
good_backup
change
disk_leave small 1000
expect_code 1 orlop backup run
expect_match "a full repository" "a disk is full" "$out"
restores
rm small/filler
good_backup
for m in 1 2 3; do on $m umount "$test_dir/small"; done
