#!/bin/bash
# A test leaves no process, cgroup or file behind, however it is interrupted, and never runs in its caller's network namespace.
set -u
lib=$(dirname "$0")/../lib
if [ "${1-}" = --subject ]; then
    # shellcheck source=tests/lib/cluster.sh
    . "$lib/cluster.sh"
    machine_boot 1
    on 1 orlop image import "$images/busybox.tar" busybox >/dev/null || fail import
    on 1 orlop -p app -f - up -d --wait <<<'services: {a: {image: busybox, command: sleep infinity, stop_signal: SIGKILL}}' >&2 || fail up
    echo "$test_dir $(as 1 node_cgroup) ${holder_of[1]} $(as 1 holder anchor) $(as 1 holder agent) $(as 1 node_processes | xargs)"
    while echo running; do nap 0.1; done
    exit 1
fi
[ "$(id -u)" = 0 ] || { echo "SKIP: needs root"; exit 77; }
# shellcheck source=tests/lib/expect.sh
. "$lib/expect.sh"

leftovers() {
    local pid
    [ ! -e "$directory" ] || echo "$directory"
    find /sys/fs/cgroup -maxdepth 2 -name "$cgroup" 2>/dev/null
    for pid in $processes; do [ ! -e "/proc/$pid/ns/net" ] || echo "process $pid"; done
}
is_clean() { [ -z "$(leftovers)" ]; }
# interrupt COMMAND...: starts a test in its own process group, and runs the command once its container is up
interrupt() {
    exec {output}< <(exec setsid env --default-signal "$0" --subject)
    subject=$!
    read -r directory cgroup processes <&"$output"
    [ -d "$directory" ] || fail "the test did not start: $directory $cgroup $processes"
    expect_match "its cgroup" "/$cgroup$" "$(leftovers)"
    "$@"
    wait_until 120 is_clean || fail "left behind: $(leftovers)"
}
close_output() { exec {output}<&-; }
signal_group() { kill "-$1" -- "-$subject"; }

case_output_closed() { interrupt close_output; }
case_ctrl_c() { interrupt signal_group INT; }
case_killed() { interrupt signal_group KILL; }
case_namespace() {
    local script="$lib/namespace.sh"
    expect_output 2 "has not entered its own namespaces" env NODE_INSIDE=1 unshare --net bash "$script"
}
run_cases "$@"
