#!/bin/bash
# Snapshots on one machine: what is in them and what is not, the ways back, hooks, schedules, tenants, a full disk; then
# create and rollback with a process killed, or the disk's power cut, at a random moment.
#   ORLOP_SNAPSHOT_KILLS    how many of these; 8 unless said
#   ORLOP_SNAPSHOT_ROUNDS   snapshots of a Postgres under load, with ORLOP_SNAPSHOT_MIB more in its volume; none unless said
#   ORLOP_SNAPSHOT_FS       xfs, which has reflinks, unless said; ext4
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/ledger.sh"
fs=${ORLOP_SNAPSHOT_FS:-xfs} mib=${ORLOP_SNAPSHOT_MIB:-0} rounds=${ORLOP_SNAPSHOT_ROUNDS:-0}
truncate -s $((700 + (rounds ? 4000 + 5 * mib : 0)))M "$test_dir/disk" && mkdir "$ORLOP_STATE_DIR" "$test_dir/app" || exit 1
"mkfs.$fs" -q "$test_dir/disk" || fail "mkfs.$fs"
mount_state() { mount -o "loop$quotas" "$test_dir/disk" "$ORLOP_STATE_DIR"; }
quotas=,prjquota
mount_state 2>/dev/null || { quotas='' && mount_state; } || { echo "SKIP: no loop devices, or no $fs in this kernel" && exit 77; }
test_cleanup() { umount "$ORLOP_STATE_DIR"; }
chmod 700 "$ORLOP_STATE_DIR"
cd "$test_dir/app" || exit 1
node_start
import busybox

cat >compose.yaml <<'YAML'
name: t
x-all: &all {image: busybox, command: [sleep, infinity], stop_signal: SIGKILL, restart: always}
services:
  a:
    <<: *all
    environment: {VERSION: "${VERSION:-1}"}
    volumes: ["one:/named", /anonymous, "./:/host:ro"]
    tmpfs: [/tmp]
  b:
    <<: *all
    volumes: ["two:/named", /anonymous]
volumes: {one: , two: }
YAML
mark() { for s in "${@:2}"; do orlop exec -T "$s" sh -c "for f in /own /named/f /anonymous/f; do echo $1 >\$f; done" || fail "mark $s"; done; }
marks() { for s in a b; do orlop exec -T $s cat /own /named/f /anonymous/f; done | xargs; }
version() { orlop exec -T a sh -c 'echo $VERSION'; }
is_swept() { prints_nothing find "$ORLOP_STATE_DIR/swaps" -mindepth 1; }

echo "an app, a service, and what is left out"
expect_code 0 orlop up
mark 1 a b
expect_code 0 orlop snapshot create --name one
expect_match "left out" "not included: a: the bind mount at /host" "$out"
expect_match "left out" "not included: a: the tmpfs at /tmp" "$out"
expect_match ls '^one +t +all +1 .* whole +none$' "$(orlop snapshot ls)"
expect "its parts" 6 "$(orlop snapshot inspect one | grep -c '"tree"')"
expect_code 1 orlop snapshot create --name one
expect_code 1 orlop snapshot create --name ../one
command -v criu >/dev/null || expect_code 1 orlop snapshot create --memory
expect_code 5 orlop snapshot create nobody
expect_code 5 orlop restore --from none --no-snapshot --yes
mark 2 a b
of_b=$(orlop snapshot create t-b-1 2>/dev/null)
expect_match "a name of its own" '^t-b-[0-9]{8}-[0-9]{6}$' "$of_b"
VERSION=2 expect_code 0 orlop up
mark 3 a b
expect_code 0 orlop restore --from "$of_b" --no-snapshot --yes
expect "one service" "3 3 3 2 2 2, 2" "$(marks), $(version)"
expect_output 1 "old-credential: a gets an earlier value of variable VERSION" orlop restore --from one --no-snapshot --yes
expect_code 0 orlop restore --from one --no-snapshot --yes --allow old-credential:VERSION
expect "all, with the revision" "1 1 1 1 1 1, 1" "$(marks), $(version)"
expect_code 0 orlop down -v
expect_code 0 env -C / "$ORLOP_BUILD/cli/orlop" restore --from one --no-snapshot --yes
expect "after down -v" "1 1 1 1 1 1" "$(marks)"

echo "what does not come to run is undone"
sed -i 's|^    tmpfs: .*|&\n    healthcheck: {test: "! test -e /named/broken", interval: 1h, start_interval: 100ms, start_period: 1s, retries: 1}|' compose.yaml
expect_code 0 orlop up
orlop exec -T a touch /named/broken
expect_code 0 orlop snapshot create --name broken
sed -i '/healthcheck/d' compose.yaml
VERSION=4 expect_code 0 orlop up
mark 4 a b
expect_code 6 orlop restore --from broken --no-snapshot --yes --wait-timeout 1 --allow old-credential:VERSION
expect_match "the way out" "orlop (restore t --undo|why t)" "$out"
is_kept() { orlop why t | grep -q 'files from before the rollback are kept'; }
wait_until 30 is_kept || fail "why: $(orlop why t)"
expect_code 1 orlop restore --from one --no-snapshot --yes
expect_match "not on top of it" 'did not start successfully' "$out"
expect_code 0 orlop restore --undo
expect "undone" "4 4 4 4 4 4, 4" "$(marks), $(version)"
is_given_up() { [[ $(orlop why t) == *'its last rollback was aborted: by `orlop restore --undo`'* ]]; }
wait_until 30 is_given_up || fail "why: $(orlop why t)"

echo "hooks, and who is paused"
cat >hooks.yaml <<'YAML'
services:
  a:
    x-orlop:
      snapshot:
        before: sh -c 'echo before >/named/f; while [ -e /tmp/wait ]; do sleep 0.1; done; ! test -e /tmp/fail'
        after: sh -c 'echo after >/named/f'
YAML
ids=$(orlop ps -q)
VERSION=4 expect_code 0 orlop -f compose.yaml -f hooks.yaml up
expect "hooks replace no container" "$ids" "$(orlop ps -q)"
has_run() { [ "$(orlop exec -T a cat /named/f)" = "$1" ]; }
orlop exec -T a touch /tmp/fail
expect_code 1 orlop snapshot create
expect_match "a hook that fails" 't-a-1: its `before` hook failed: exit code 1' "$out"
wait_until 30 has_run after || fail "no after-hook behind a failure"
orlop exec -T a mv /tmp/fail /tmp/wait
orlop snapshot create >/dev/null 2>&1 &
client=$!
wait_until 30 has_run before || fail "no before-hook"
kill -9 "$(holder agent)"
wait "$client" && fail "a snapshot without its agent"
wait_until 30 has_run after || fail "the next agent does not run the after-hook"
orlop exec -T a rm /tmp/wait
is_through() { prints_nothing find "$ORLOP_RUN_DIR" -maxdepth 2 -path '*/stilled/*'; }
wait_until 30 is_through || fail "notes are left"
expect_code 0 orlop pause b
expect_code 0 orlop snapshot create --name hooked
has_run after || fail "no after-hook"
frozen() { node_cgroups \( -name freezer.state -o -name cgroup.freeze \) -exec cat {} + | grep -c 'FROZEN\|^1'; }
expect "b stays paused, a goes on" 1 "$(frozen)"
expect_code 0 orlop restore --from hooked --no-snapshot --yes
expect "between the hooks" "4 before 4 4 4 4" "$(marks)"

echo "a schedule"
printf 'services: {b: {x-orlop: {snapshot: {schedule: "@every 1s", keep: 2}}}}\n' >schedule.yaml
expect_code 0 orlop snapshot rm "$of_b" broken hooked
VERSION=4 expect_code 0 orlop -f compose.yaml -f schedule.yaml up
has_dropped() { orlop events --since 1h --until 0s | grep 'snapshot.removed' | grep -v "$of_b" | grep -q ' t-b-'; }
wait_until 30 has_dropped || fail "nothing of the schedule goes: $(orlop snapshot ls)"
expect_code 0 orlop up
expect "it keeps two, and those by hand" "one 2" "$(orlop snapshot ls -q | grep -v ^t-b-) $(orlop snapshot ls -q | grep -c ^t-b-)"

echo "a full disk"
orlop exec -T b sh -c 'head -c 30000000 /dev/urandom >/named/large' && sync -f "$ORLOP_STATE_DIR"
free_mib() { df -m --output=avail "$ORLOP_STATE_DIR" | tail -n 1; }
fallocate -l $(($(free_mib) - 140))M "$ORLOP_STATE_DIR/filler" || fail "fill the disk"
expect_code 1 orlop snapshot create --name large
expect_match "no room" 'MiB' "$out"
rm "$ORLOP_STATE_DIR/filler"
has_room() { [ "$(free_mib)" -gt 200 ]; }
wait_until 30 has_room && expect_code 0 orlop snapshot create --name large
stored_mib() { du -sm --exclude acme "$ORLOP_STATE_DIR/snapshots" | cut -f 1; }
[ "$(stored_mib)" -ge 28 ] || fail "the store has $(stored_mib) MiB"
orlop exec -T b rm /named/large

echo "a tenant"
acme() { orlop --tenant acme -f acme.yaml "$@"; }
cat >acme.yaml <<YAML
name: t
services:
  a:
    {image: busybox, command: [sleep, infinity], stop_signal: SIGKILL, volumes: ["one:/named"], logging: {driver: none},
     ${quotas:+storage_opt: {size: 4m\}}}
volumes: {one: {${quotas:+driver_opts: {size: 32m\}}}}
YAML
expect_code 0 orlop tenant create acme --isolation container ${quotas:+--disk 64m}
expect_code 0 acme up
acme exec -T a sh -c 'yes | head -c 25000000 >/named/large'
expect_empty "it sees no other's" acme snapshot ls -q
expect_code 5 acme restore --from one --no-snapshot --yes
expect_code 5 acme snapshot rm one
expect_code 5 acme snapshot export one "$test_dir/file"
expect_code 0 acme snapshot create --name one
acme exec -T a rm /named/large
expect_code 0 acme snapshot export one "$test_dir/file"
expect_code 0 acme snapshot rm one
# An import that does not end keeps nobody else's store from being swept.
mkfifo "$test_dir/slow"
acme snapshot import - <"$test_dir/slow" >/dev/null 2>&1 &
importer=$!
exec {slow}>"$test_dir/slow"
head -c -1 "$test_dir/file" >&"$slow" || fail "the import takes nothing"
expect_code 0 orlop snapshot rm large
is_freed() { [ "$(stored_mib)" -lt 5 ]; }
wait_until 30 is_freed || fail "what no snapshot has stays: $(stored_mib) MiB"
exec {slow}>&-
! wait $importer || fail "a file without its end was taken"
expect_code 0 acme snapshot import "$test_dir/file"
expect_code 0 acme restore --from one --no-snapshot --yes
expect "its own is back" 25000000 "$(acme exec -T a stat -c %s /named/large)"
acme exec -T a rm /named/large
acme restore --accept >/dev/null 2>&1 # it may be over already
expect_code 0 acme restore a --from one --no-snapshot --yes --path /named/large
expect "one path is back" 25000000 "$(acme exec -T a stat -c %s /named/large)"
if [ -n "$quotas" ]; then
    expect_code 1 acme exec -T a sh -c 'yes | head -c 25000000 >/named/more' # what has come back counts
    acme exec -T a rm /named/more
    expect_code 0 acme snapshot create --name two
    expect_code 1 acme snapshot create --name three
    expect_match "its share" 'snapshots .*above its quota' "$out"
else
    skip_case "a tenant's bytes: this kernel has no quotas for $fs"
fi
expect_code 0 acme down -v
expect_code 1 orlop tenant rm acme
expect_match "a tenant goes when its snapshots have" 'snapshot rm' "$out"

echo "empty files count"
names() { orlop --tenant names -f names.yaml "$@"; }
echo 'services: {a: {image: busybox, command: [sleep, infinity], stop_signal: SIGKILL}}' >names.yaml
expect_code 0 orlop tenant create names --isolation container
expect_code 0 names up
expect_code 0 names exec -T a sh -c 'seq 2500 | sed "s/^/$(printf %0240d 0)/" | xargs touch'
expect_code 0 orlop tenant update names --disk 1m
expect_code 0 names snapshot create --name one
expect_code 1 names snapshot create --name two
expect_match "names take room" 'snapshots .*above its quota' "$out"
expect_code 0 names down

echo "a tenant's volume stays while a rollback may bring it back"
aside() { orlop --tenant aside -f aside.yaml "$@"; }
cat >aside.yaml <<'YAML'
name: t
services: {a: {image: busybox, command: [sh, -c, "! test -e /v/broken && exec sleep infinity"], stop_signal: SIGKILL, volumes: ["one:/v"]}}
volumes: {one: {}}
YAML
expect_code 0 orlop tenant create aside --isolation container
expect_code 0 aside up
expect_code 0 aside exec -T a touch /v/broken
expect_code 0 aside snapshot create --name broken
expect_code 0 aside restore --from broken --no-snapshot --yes -d
expect_code 1 orlop --tenant aside volume rm t_one
expect_match "it counts" 'kept for the rollback' "$out"
wait_until 30 aside down -v >/dev/null 2>&1 || fail "down during a rollback"

echo "kills and power cuts"
# The file system is stopped as it is on the disk, before anybody hears of it.
lose_power() {
    # shellcheck disable=SC2046 # one that ended of it would be started again
    kill -STOP $(for role in anchor keeper scheduler agent; do holder $role; done)
    xfs_io -x -c shutdown "$ORLOP_STATE_DIR" || fail "xfs_io"
    power_cut 2>/dev/null
    # Not by `mountpoint`: its stat fails on a file system that was shut down, which then looks unmounted.
    is_free() { ! grep -qF " $ORLOP_STATE_DIR " /proc/self/mountinfo || umount "$ORLOP_STATE_DIR"; }
    is_detached() { prints_nothing losetup -j "$test_dir/disk"; }
    wait_until 30 is_free && wait_until 30 is_detached && mount_state || fail "the disk does not come back"
    node_start >/dev/null
}
runs() { orlop why t >"$test_dir/why" && ! grep -v 'was aborted' "$test_dir/why" | grep -q rollback && [ "$(marks | wc -w)" = 6 ]; }
# hit MS COMMAND...: somebody dies within MS of its beginning. $code is what it ends with.
hit() {
    local victims=(agent scheduler power keeper power) ms=$((RANDOM % $1))
    "${@:2}" >"$test_dir/said" 2>&1 &
    client=$!
    nap "$((ms / 1000)).$(printf %03d $((ms % 1000)))"
    victim=${victims[i / 2 % 5]}
    if [ "$victim" = power ]; then lose_power; else kill -9 "$(holder "$victim")"; fi
    wait "$client"
    code=$? victim+=" after $ms ms, exit code $code: $(cat "$test_dir/said")"
    wait_until 60 runs && wait_until 30 is_through || fail "round $i, $victim: it does not run: $(cat "$test_dir/why")"
    expect "round $i, $victim: frozen" 0 "$(frozen)"
}
took() {
    local from=${EPOCHREALTIME/./}
    expect_code 0 "$@"
    ms=$(((${EPOCHREALTIME/./} - from) / 1000 + 1))
}
all() { echo "$1 $1 $1 $1 $1 $1"; }
mark 0 a b
took orlop snapshot create --name k0 && create_ms=$ms
took orlop restore --from k0 --no-snapshot --yes && rollback_ms=$((ms > 600 ? ms - 500 : ms)) # its last half second it only watches
kept=0 missed=0
for ((i = 1; i <= ${ORLOP_SNAPSHOT_KILLS:-8}; i++)); do
    mark $i a b
    sync -f "$ORLOP_STATE_DIR"
    if ((i % 2)); then
        hit "$create_ms" orlop snapshot create --name "k$i"
        expect "round $i, $victim: the app's files" "$(all $i)" "$(marks)"
        if orlop snapshot inspect "k$i" >/dev/null 2>&1; then kept=$i; else [ $code != 0 ] || fail "round $i, $victim: it is not there"; fi
    else
        hit "$rollback_ms" orlop restore --from "k$kept" --no-snapshot --yes
        now=$(marks)
        [ "$now" = "$(all $kept)" ] || { [ $code != 0 ] && [ "$now" = "$(all $i)" ]; } || fail "round $i, $victim: $now is neither $kept nor $i"
    fi
    missed=$((missed + (code != 0)))
done
echo "$missed of $((i - 1)) commands have failed, and left all as it was or did it later"
wait_until 60 is_swept || fail "swaps are left: $(find "$ORLOP_STATE_DIR/swaps" -maxdepth 3)"
expect_code 0 orlop down -v

[ "$rounds" != 0 ] || exit 0
echo "Postgres under load"
import postgres redis
ledger_write
expect_code 0 orlop up
[ "$mib" = 0 ] || orlop exec -T web psql -qc "create unlogged table ballast as select n, (select string_agg(md5(n || '.' || k), '')
    from generate_series(1, 58) k) from generate_series(1, $mib * 512) n; alter table ballast set logged; checkpoint" || fail "ballast"
orlop exec -T db du -sm /var/lib/postgresql/data
ledger_rounds "$rounds"
