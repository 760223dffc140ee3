#!/bin/bash
# Backups of one node to a local repository: the schedule, unusual files, failures and retention. Then the node is lost,
# and its restore meets a wrong passphrase, a damaged object and a full disk.
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/backup.sh"
. "$test_root/tests/lib/disk.sh"
mkdir -p "$test_dir/app" "$test_dir/bin" && cd "$test_dir/app" || exit 1
test_cleanup() { ! mountpoint -q "$ORLOP_STATE_DIR" || umount "$ORLOP_STATE_DIR"; }
cat >../bin/restic <<SH
#!/bin/sh
{ echo "\$*"; env; } >>$test_dir/restic.calls
exec $(command -v restic) "\$@"
SH
chmod +x ../bin/restic
PATH=$test_dir/bin:$PATH
cat >compose.yaml <<'YAML'
name: notes
x-all: &all {image: busybox, command: [sleep, "9999"], stop_signal: SIGKILL}
services:
  db:
    <<: *all
    volumes: ["data:/data"]
    x-orlop: {snapshot: {before: "test ! -e /broken"}}
  cache: {<<: *all, volumes: ["cache:/cache"], x-orlop: {backup: false}}
  outside: {<<: *all, volumes: ["../outside:/files:ro"]}
  stopped: {<<: *all, volumes: ["archive:/archive"]}
volumes: {data: , cache: , archive: }
YAML
ORLOP_HTTP=7380 node_start
import busybox
expect_code 0 orlop up
expect_code 0 orlop stop stopped
data=$ORLOP_STATE_DIR/volumes/notes_data/_data
(
    cd "$data" && mkdir many && touch many/file-{1..300} && echo first >note && ln note hard && ln -s nowhere link && mkfifo fifo &&
        echo odd >$'new\nline \xff' && head -c 3000000 /dev/urandom >random && chown 70:71 random && chmod 4750 random &&
        echo start >disk && truncate -s 100G disk && echo end >>disk
) || fail "cannot create the files"
describe() { (cd "$data" && find . ! -type d -printf '%p %M %U:%G %n %s %T@ %l\n' | sort && cat note random new* && tail -c 4 disk) | cksum; }

echo "== setup"
backup_local "$test_dir/repository"
expect_code 5 orlop backup run
expect_match "no settings" "not configured" "$out"
expect_code 1 orlop backup setup "${repository[@]}" --schedule often
expect_code 1 orlop backup setup "${repository[@]}" --keep-last 0
expect_code 1 orlop backup setup "${repository[0]}" --passphrase-file - <<<wrong
expect_match "a wrong passphrase" "the passphrase is wrong" "$out"
expect "configured after these failures" false "$(backup_field configured)"
expect_code 0 orlop backup setup "${repository[@]}" --schedule "@every 2s" --keep-last 1 --keep-daily 0 --keep-weekly 0 --keep-monthly 0
expect_match "what is not covered" "notes: cache, which has .backup: false" "$out"
has_backup() { orlop backup status | grep -q "^Last success: backup"; }
wait_until 60 has_backup || fail "no scheduled backup: $(orlop backup status)"
wait_until 60 orlop backup setup --schedule "$never" || fail "cannot change the schedule"
expect "keys after a second setup" 2 "$(find ../repository/keys -type f | wc -l)"

echo "== a change that keeps the size and the modification time"
cp -p "$data/note" ../old && echo again >"$data/note" && touch -r ../old "$data/note"
files=$(describe)
expect_code 0 orlop backup run
good=$(backup_field last_backup)
expect "backups after retention" "$good" "$(orlop backup ls -q)"
store_is_empty() { prints_nothing find "$ORLOP_STATE_DIR/snapshots" -name "*.data"; }
wait_until 60 store_is_empty || fail "the local copy is not deleted"
token=$(orlop token create --api --role viewer 2>/dev/null)
expect_match "the metric" "^orlop_backup_last_success_timestamp_seconds [1-9]" \
    "$(curl -sS -H "Authorization: Bearer $token" http://127.0.0.1:7380/metrics)"
dump() { plain_restic dump --tag app=notes latest "/notes/volume-notes_data/$1"; }
expect "a file, with restic alone" again "$(dump data/note)"
dump sparse.tar | tar -x -C .. || fail "tar cannot read the sparse files"
expect "a sparse file, with restic and tar" "$(stat -c %s "$data/disk") start end" "$(stat -c %s ../disk) $(head -c 5 ../disk) $(tail -c 4 ../disk)"

echo "== an app that fails keeps its last good data"
orlop exec -T db sh -c 'touch /broken; echo lost >/data/note' || fail "exec"
for _ in 1 2; do
    expect_code 1 orlop backup run
    expect_match "a failing hook" "is incomplete: notes: " "$out"
done
expect "backups" "$good yes $((good + 2)) no" "$(orlop backup ls --format '{{.Number}} {{.Complete}}' | xargs)"
wait_until 60 has_problem "is incomplete" || fail "no problem: $(orlop status)"
expect_code 1 orlop restore --cluster --yes
expect_match "a cluster with apps" "use --force" "$out"
expect_code 5 orlop backup fetch --from 99 notes
expect_match "an unknown backup" "there is no backup 99" "$out"
! grep -rF "$passphrase" ../restic.calls "$ORLOP_RUN_DIR/logs" "$ORLOP_RUN_DIR/backup" || fail "the passphrase has leaked"

echo "== a new node"
node_stop
rm -rf ../outside "$ORLOP_STATE_DIR" "$ORLOP_RUN_DIR"
disk_mount "$ORLOP_STATE_DIR"
node_start
expect_code 1 orlop backup setup "${repository[@]}"
expect_match "setup instead of restore" "already has backups" "$out"
expect_code 1 orlop restore --cluster --yes "${repository[0]}" --passphrase-file - <<<wrong
expect_match "a wrong passphrase" "the passphrase is wrong" "$out"
expect_code 1 orlop restore --cluster "$test_dir/typo" --passphrase-file ../passphrase
expect_match "a wrong address" "there is no repository at that address" "$out"
expect_code 0 orlop restore --cluster --dry-run "${repository[@]}"
expect_match "the plan" "notes: its data is older, from backup $good" "$out"
expect_empty "apps after these" orlop app ls -q

# Damages every copy of the contents of "note".
cp -a ../repository/data ../intact
for index in ../repository/index/*; do plain_restic cat index --no-lock --quiet "${index##*/}"; done |
    jq -r --arg id "$(sha256sum <<<again | cut -c-64)" '.packs[] | "\(.id) \(.blobs[] | select(.id == $id).offset)"' |
    while read -r pack offset; do
        printf damaged | dd of="../repository/data/${pack::2}/$pack" bs=1 seek=$((offset + 16)) conv=notrunc status=none
    done
import busybox
expect_code 0 orlop -p other -f - up <<<'services: {a: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL}}'
expect_code 1 orlop restore --cluster --yes --force --again "${repository[@]}"
expect_match "a damaged object, and an app to lose" "nothing was changed, because notes .* is damaged" "$out"
expect "apps after that" other "$(orlop app ls -q)"
expect_code 0 orlop -p other down
wait_until 60 orlop image rm busybox || fail "cannot remove the image"
expect_code 1 orlop restore --cluster --yes "${repository[@]}"
expect_match "a damaged object" "notes is not restored: .* is damaged" "$out"
cp -a ../intact/. ../repository/data
disk_leave "$ORLOP_STATE_DIR" 100000
expect_code 1 orlop restore --cluster
expect_match "a full disk" "notes is not restored: .* too full" "$out"
wait_until 60 has_problem "notes is not restored" || fail "no problem: $(orlop status)"
expect_match "why" "waits for its data from the backup" "$(orlop why db 2>&1)"
[ ! -e "$data" ] || fail "db has got an empty volume"

echo "== a restarted scheduler continues by itself"
rm "$ORLOP_STATE_DIR/filler"
kill -9 "$(holder scheduler)"
wait_until 60 orlop exec -T db true || fail "db does not start: $(orlop backup status; orlop why db)"
expect "the restored files" "$files" "$(describe)"
expect "running containers" notes-db-1 "$(orlop ps --status running --format '{{.Name}}')"
expect_match "a volume that is not in the backup" "volume notes_cache was on the former disk" "$(orlop why cache 2>&1)"
lacks_path() { orlop why outside 2>&1 | grep -F "$test_dir/outside"; }
wait_until 60 lacks_path && mkdir ../outside || fail "a host path that is not in the backup: $(orlop why outside)"
wait_until 60 orlop exec -T outside true || fail "it does not start with its host path: $(orlop why outside)"
wait_until 60 backup_is_idle || fail "the restore does not end"
expect_empty "snapshots" orlop snapshot ls -q
expect_code 1 orlop backup run
expect_match "after a restore" "paused" "$out"
wait_until 60 has_problem "backups are paused" || fail "no problem: $(orlop status)"
expect_code 0 orlop backup setup --adopt-backups
expect_code 0 orlop backup run
expect "backups" $((good + 3)) "$(orlop backup ls -q)"
wait_until 60 lacks_problem "orlop backup" || fail "a problem remains: $(orlop status)"
orlop exec -T db sh -c 'echo newer >/data/note' || fail "exec"
expect_code 0 orlop restore --cluster --yes --force --again
expect_match "a restore over existing apps" "notes: testing its data" "$out"
expect "the file after it" again "$(cat "$data/note")"
wait_until 60 backup_is_idle || fail "the restore does not end"
expect_code 0 orlop backup disable
expect "configured at the end" false "$(backup_field configured)"
