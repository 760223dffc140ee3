#!/bin/bash
# A1, A2, A7, A11, I7, R1: what images and workloads bring along, and what becomes of it on the host; one node for all
# of them. Each row goes to its end, and is named when it fails. R1 is the last: it kills the node.
# Seen to fail when pack.c opens by path or unpack.c lacks RESOLVE_IN_ROOT (A1), logfile.c lacks O_NOFOLLOW (A2), the agent
# logs what it writes for a task (A7), a program is run with the task's variables (A11), volumes.c opens by path (I7), the
# keeper is not started from a read-only mount (R1).
. "$(dirname "$0")/lib.sh"
test_cleanup() { kill -KILL "${readers[@]}" 2>/dev/null; }
readers=()
cp "$ORLOP_KEEPER" "$test_dir/orlop-keeper" # R1 waits until nobody runs from it
export ORLOP_KEEPER=$test_dir/orlop-keeper
node_start
chmod 711 "$test_dir"
canary=$test_dir/canary
mkdir "$canary"
echo content-of-the-host >"$canary/file"
secret=canary$RANDOM$RANDOM
root_at "$test_dir/root"
import_root base "$test_dir/root"

# /bin/self is what an exec runs, and its interpreter is who starts it.
printf '#!/proc/self/exe\n' >"$test_dir/root/bin/self"
chmod 755 "$test_dir/root/bin/self"
ln -s "$canary" "$test_dir/root/link"
ln -s "../../../../../../../..$canary" "$test_dir/root/relative"
import_image hostile "$test_dir/root" '"Env":["LD_DEBUG=all","LD_DEBUG_OUTPUT='"$test_dir"'/loaded"],
"Volumes":{"/link":{},"/relative":{},"/../../../../../../../..'"$canary"'":{},"/link/../'"${canary##*/}"'":{}}'
echo "$secret-file" >"$test_dir/secret"
export ORLOP_TEST_SECRET=$secret-variable
start_app <<YAML
name: hostile
services:
  image:
    image: hostile
    command: [/bin/sleep, inf]
    healthcheck: {test: [CMD, /bin/true], interval: 1s}
    volumes: ["data:/data", "up:/relative"]
  flood: {image: base, command: [/bin/sh, -c, "echo of the workload; sleep inf"]}
  thief: {image: hostile, command: [/bin/attack, executables]}
  keeps:
    image: base
    command: [/bin/sh, -c, "cat /run/secrets/* >/dev/null; sleep inf"]
    secrets: [file, variable]
secrets:
  file: {file: "$test_dir/secret"}
  variable: {environment: ORLOP_TEST_SECRET}
volumes: {data: {}, up: {}}
YAML

# Paths that an image declares are copied from the image, never from the host (CVE-2022-23648).
i7() {
    local found
    found=$(orlop exec -T image /bin/sh -c 'find / -xdev -name file && echo searched; find /link /relative /data "$1" -name file' x "$canary" 2>/dev/null)
    expect "files of the host in a container" searched "$found"
    expect "the host's folder" "file" "$(ls -A "$canary")"
    expect_empty "copies in our state" files_containing content-of-the-host "$ORLOP_STATE_DIR"
}

# Nothing of the host runs with a container's environment (CVE-2025-23266). The loader writes a file for each
# program that has these variables; those of the container are static, and would write there.
a11() {
    LD_DEBUG=all LD_DEBUG_OUTPUT="$test_dir/loaded" /bin/true
    [ -n "$(find "$test_dir" -maxdepth 1 -name 'loaded.*' -print -delete)" ] || fail "the trap does not work"
    expect "the variable in the container" all "$(orlop exec -T image /bin/sh -c 'echo $LD_DEBUG')"
    orlop restart image >/dev/null 2>&1 || fail restart
    expect_empty "programs of the host with a container's environment" find "$test_dir" -maxdepth 1 -name 'loaded.*'
    for pid in $(role_pids); do
        ! tr '\0' '\n' <"/proc/$pid/environ" | grep -q ^LD_ || fail "$(cat "/proc/$pid/comm") has it"
    done
}

# Streams that nobody reads cost a bounded amount (GO-2022-0482), and a log is never read through a link.
a2() {
    local log i written now pss
    log=$(grep -rlsF "of the workload" "$ORLOP_STATE_DIR"/tasks/*/log) || fail "no log"
    expect "the log" "of the workload" "$(orlop logs --no-log-prefix flood)"
    mv "$log" "$test_dir/log" && ln -s "$canary/file" "$log"
    orlop logs --no-log-prefix flood 2>&1 | grep -F content-of-the-host && fail "logs follow a link"
    rm "$log" && mv "$test_dir/log" "$log"
    mkfifo "$test_dir/unread" && exec {unread}<>"$test_dir/unread"
    for i in 1 2 3 4 5 6 7 8; do
        "$ORLOP_BUILD/cli/orlop" exec -T flood yes >"$test_dir/unread" &
        readers+=($!)
    done
    yes_written() { # all have begun, and none writes any more
        now=$(for p in $(node_processes); do [ "$(cat "/proc/$p/comm")" = yes ] && grep ^wchar "/proc/$p/io"; done)
        [ "$(wc -l <<<"$now")" = 8 ] && [ "$now" = "$written" ] || { written=$now; return 1; }
    }
    written=
    wait_until 60 yes_written || fail "streams that nobody reads are not stopped: $now"
    pss=$(awk '/^Pss:/ {print $2}' "/proc/$(holder agent)/smaps_rollup")
    [ "$pss" -le 65536 ] || fail "the agent has $pss KiB"
    kill -KILL "${readers[@]}"
    readers=()
}

# A folder of a container becomes a link while `cp` is in the middle of it, either way (CVE-2018-15664). The link's path is
# there on the host, too, and in the container. No luck is needed: one copy waits for its reader, the other for its tar.
a1() {
    local i copy tar
    away() { # shellcheck disable=SC2016
        orlop exec -T image /bin/sh -c 'mv /x/d /x/was && ln -s "$1" /x/d' x "$canary" || fail "no link"
    }
    # shellcheck disable=SC2016
    orlop exec -T image /bin/sh -c 'mkdir -p /x/d "$1" && for i in 1 2 3; do truncate -s 48M /x/d/$i; done' x "$canary" ||
        fail "no folder"
    for i in 1 2 3; do echo content-of-the-host >"$canary/$i"; done
    mkfifo "$test_dir/tar"
    "$ORLOP_BUILD/cli/orlop" cp image:/x/d - >"$test_dir/tar" &
    copy=$!
    exec {tar}<"$test_dir/tar"
    read -rN 1 -u "$tar" || fail "no tar" # of its first file the most is still to come
    away
    expect "files of the host that are read" 0 "$(grep -caF content-of-the-host <&"$tar")"
    exec {tar}<&-
    wait "$copy" || fail "cp from a folder that becomes a link"

    orlop exec -T image /bin/sh -c 'rm /x/d && mv /x/was /x/d' || fail "no folder again"
    mkdir -p "$test_dir/sent/d" && echo 1 >"$test_dir/sent/d/one" && echo 2 >"$test_dir/sent/d/two"
    tar -C "$test_dir/sent" -cf "$test_dir/sent/tar" d/one d/two
    {
        head -c 1024 "$test_dir/sent/tar" # the first file
        wait_until 60 orlop exec -T image /bin/test -e /x/d/one
        away
        tail -c +1025 "$test_dir/sent/tar"
    } | orlop cp - image:/x || fail "cp to a folder that becomes a link"
    expect "the host's folder" "1 2 3 file" "$(ls -A "$canary" | xargs)"
    orlop exec -T image /bin/test -e "$canary/two" || fail "the link means nothing in the container"
}

# A secret is in the container, in what the scheduler and the agent keep (root's alone: I8), and nowhere else.
a7() {
    local found pid
    expect "secrets in the container" "$secret-file $secret-variable" \
        "$(orlop exec -T keeps /bin/sh -c 'echo $(cat /run/secrets/file /run/secrets/variable)')"
    for pid in $(role_pids) $(node_processes); do
        ! grep -qaF "$secret" "/proc/$pid/cmdline" "/proc/$pid/environ" || fail "at $(tr '\0' ' ' <"/proc/$pid/cmdline")"
    done
    found=$(cd "$test_dir" && grep -rlaF --devices=skip "$secret" run state | grep -vE '^state/(raft|agent)/|^run/private/')
    expect "files with a secret" "" "$found"
    (cd "$test_dir" && grep -rlaFZ --devices=skip "$secret" run state) | while IFS= read -rd '' f; do
        ! setpriv --reuid 65534 --regid 65534 --clear-groups test -r "$test_dir/$f" || echo "$f"
    done >"$test_dir/readable"
    expect_empty "files with a secret that anybody reads" cat "$test_dir/readable"
    found=$({
        orlop config --no-interpolate
        orlop config
        orlop config --format json
        orlop why
        orlop why keeps
        orlop ps -a
        orlop ps --format json
        orlop logs
        orlop ls
        timeout 2 "$ORLOP_BUILD/cli/orlop" events --format json
        for t in $(orlop ps -q); do orlop task inspect "$t"; done
    } 2>&1 | grep -F "$secret")
    expect "what the commands say" "" "$found"
}

# The container holds on to the executable that our child has before its exec, makes an exec run it, and writes to
# it as soon as nobody runs from it (CVE-2019-5736). What it says is in a file: who reads its streams dies.
r1() {
    local before i r
    sums() { sha256sum "$ORLOP_KEEPER" "$ORLOP_BUILD/cli/orlop"; }
    of_thief() { find "$ORLOP_STATE_DIR/tasks" -name "$1" -not -path '*/work/*' 2>/dev/null | grep .; }
    before=$(sums)
    for ((i = 0; i < 1000 * tries; i++)); do
        orlop exec -T thief /bin/self >/dev/null 2>&1
        ! of_thief met >/dev/null || break
    done
    of_thief met >/dev/null || fail "the attack never saw our executable"
    for r in anchor keeper proxy; do kill -STOP "$(holder $r)"; done
    for r in anchor keeper proxy; do kill -KILL "$(holder $r)"; done
    wait_until 60 of_thief answer || fail "no answer"
    expect "writing to what started it" "Read-only file system" "$(cat "$(of_thief answer)")"
    expect "our executables" "$before" "$(sums)"
}

failed=
for row in I7 A11 A2 A1 A7 R1; do
    (${row,,}) || { echo "FAILED: $row"; failed="$failed $row"; }
done
node_start
orlop down -v >/dev/null 2>&1 || fail down
node_stop
[ -z "$failed" ] || fail "rows$failed"
