#!/bin/bash
# A cluster recovers by itself after months without power and after a wrong clock is corrected, and `ca rotate` works
# afterwards. libfaketime gives each machine its date. ORLOP_FULL=1 runs all cases. ORLOP_OLD_BUILD=DIR creates the
# cluster with the programs of an older release.
faketime=$(compgen -G '/usr/lib/*/faketime/libfaketimeMT.so.1' | head -n 1)
[ -n "$faketime" ] || { echo "SKIP: needs libfaketime"; exit 77; }
. "$(dirname "$0")/../../lib/cluster.sh"
mount -t tmpfs tmpfs /dev/shm || fail "mount /dev/shm" # libfaketime leaves files there when a process is killed
# ASan's allocator must not read the clock while libfaketime initialises.
ASAN_OPTIONS+=:verify_asan_link_order=0:allocator_release_to_os_interval_ms=-1
export HOME=$test_dir
cd "$test_dir" || exit 1
all=(1 2 3 4) # three schedulers and a worker
today=0       # the correct date, in days after the real one

# set_clock DAYS MACHINE...: running processes notice it within seconds.
set_clock() {
    local m
    for m in "${@:2}"; do printf '%+dd\n' "$1" >clock.new && mv clock.new "clock.$m"; done
}
# with_clock MACHINE COMMAND...
with_clock() {
    on "$1" env LD_PRELOAD="$faketime" FAKETIME_TIMESTAMP_FILE="$test_dir/clock.$1" FAKETIME_CACHE_DURATION=1 \
        FAKETIME_DONT_FAKE_MONOTONIC=1 NO_FAKE_STAT=1 "${@:2}"
}
all_connected() { cluster_is 4 3 && [ "$(on 1 orlop node ls --format json | grep -c '"connected": *true')" = 4 ]; }
# reboot_at DAYS MACHINE...
reboot_at() {
    local m pid pids=()
    for m in "${@:2}"; do machine_kill "$m"; done
    set_clock "$@"
    for m in "${@:2}"; do machine_on "$m"; done
    for m in "${@:2}"; do
        with_clock "$m" orlop dev --detach >/dev/null &
        pids+=($!)
    done
    for pid in "${pids[@]}"; do wait "$pid" || fail "a machine does not boot on day $1"; done
    wait_until 120 all_connected || fail "the cluster is not back on day $1: $(on 1 orlop node ls 2>&1)"
}

# is_day DAYS UNIX_MS: to within half a day.
is_day() { [ -n "$2" ] && [ $((($2 / 1000 - EPOCHSECONDS + 43200) / 86400)) = "$1" ]; }
json_numbers() { sed -n "s/.*\"$1\": *\"\?\([0-9]*\).*/\1/p"; }
# By the newest event; the snapshot schedule keeps writing them.
cluster_day_is() {
    is_day "$1" "$(on 1 orlop events --no-follow --format json | json_numbers time_unix_ms | tail -n 1)"
}
snapshots() { on 1 orlop snapshot ls -q | sort; }
count_snapshots_of_day() {
    local ms
    for ms in $(on 1 orlop snapshot ls --format json | json_numbers moment_unix_ms); do is_day "$1" "$ms" && echo; done | wc -l
}
has_more_snapshots() { [ "$(count_snapshots_of_day "$1")" -gt "$2" ]; }
# check_snapshots DAYS: the schedule goes on with that date, and has removed nothing.
check_snapshots() {
    wait_until 120 has_more_snapshots "$1" "$(count_snapshots_of_day "$1")" || fail "no new snapshot on day $1: $(snapshots)"
    expect_empty "removed snapshots" eval 'snapshots | comm -23 kept -'
    snapshots >kept
}
# A context moves to the new CA with its next command.
has_one_ca() { with_clock 4 orlop --context ada node ls && [ "$(on 1 orlop ca ls --format json | grep -c in_use)" = 1 ]; }
rotate_ca() {
    local old
    old=$(on 1 orlop ca ls | awk 'NR == 2 {print $NF}')
    expect_code 0 on 1 orlop ca rotate
    wait_until 120 has_one_ca || fail "the rotation does not finish: $(on 1 orlop ca ls)"
    ! on 1 orlop ca ls | grep -q "$old" || fail "the old CA is still in use"
}
check_recovered() {
    wait_until 120 cluster_day_is "$today" || fail "the cluster's date is not day $today"
    check_snapshots "$today"
    ! out=$(with_clock 4 orlop --context eve node ls 2>&1) || fail "a revoked context is let in"
    expect_match "the revoked context" 'was removed|has expired|another cluster' "$out"
    VERSION=$((++version)) expect_code 0 on 1 orlop up
    rotate_ca
}

switched_off() {
    echo "all machines are off for $1 days"
    reboot_at $((today += $1)) "${all[@]}"
    check_recovered
}
all_ahead() {
    echo "all machines boot 60 days ahead; corrected by $1"
    reboot_at $((today + 60)) "${all[@]}"
    check_snapshots $((today + 60))
    rotate_ca
    "$1" "$today" "${all[@]}"
    check_recovered
}
one_ahead() {
    echo "machine $1 boots 60 days ahead, then with the correct date"
    reboot_at $((today + 60)) "$1"
    reboot_at "$today" "$1"
    check_recovered
}
leader_ahead() {
    local m
    echo "the leader's clock jumps 60 days ahead, and back"
    m=$(leader)
    set_clock $((today + 60)) "$m"
    is_ahead_or_replaced() { cluster_day_is $((today + 60)) || [ "$(leader)" != "$m" ]; }
    wait_until 120 is_ahead_or_replaced || fail "the leader does not follow its clock"
    set_clock "$today" "$m"
    check_recovered
}

cat >compose.yaml <<'YAML'
name: shop
services:
  web:
    image: busybox
    init: true
    command: [sleep, "100000"]
    environment: {VERSION: "${VERSION-0}"}
  db:
    image: busybox
    init: true
    command: [sleep, "100000"]
    volumes: [data:/data]
    x-orlop: {snapshot: {schedule: "@every 2s", keep: 7d}}
volumes: {data: {}}
YAML
version=0
for m in "${all[@]}"; do orlop_build[$m]=${ORLOP_OLD_BUILD-$ORLOP_BUILD}; done
cluster_new 4
expect_code 0 on 1 orlop image import "$images/busybox.tar" busybox
expect_code 0 on 1 orlop up
add_context() { # NAME ROLE
    expect_code 0 on 4 orlop context create "$1" --host "$(address 1)" --token "$(on 1 orlop token create --role "$2" 2>/dev/null)"
}
add_context ada viewer
add_context eve admin
expect_code 0 on 1 orlop ca revoke "$(on 1 orlop ca ls | awk '$2 == "admin" {print $1}')"
touch kept
check_snapshots 0
# shellcheck disable=SC2034 # read by cluster.sh
orlop_build=()

switched_off 120
all_ahead reboot_at
if [ "${ORLOP_FULL-}" = 1 ]; then
    switched_off 400
    one_ahead $(($(leader) % 3 + 1))
    one_ahead 4
    leader_ahead
    all_ahead set_clock
    echo "all machines boot with the last CA"
    reboot_at "$today" "${all[@]}"
fi

echo "a new schedule takes over the old one's snapshots"
snapshots >kept
sed -i 's/"@every 2s", keep: 7d/"@every 1s", keep: 2/' compose.yaml
VERSION=$version expect_code 0 on 1 orlop up
old_series_is_gone() { snapshots >now && [ "$(wc -l <now)" = 2 ] && [ -z "$(comm -12 kept now)" ]; }
wait_until 120 old_series_is_gone || fail "the old series stays: $(snapshots)"
