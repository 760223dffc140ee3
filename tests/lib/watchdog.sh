# Sourced by node.sh: cleans up after a test whose exit trap did not finish, as after SIGKILL or a second Ctrl-C.
# shellcheck shell=bash
# shellcheck disable=SC2154 # variables of node.sh

# The watchdog is neither a descendant of the test nor in its process group: ctest kills the former, a terminal the latter.
watchdog_start() {
    (
        set -m
        watchdog_run </dev/null >/dev/null 2>&1 &
    )
}

watchdog_run() {
    local mark=ORLOP_TEST_ID=$ORLOP_TEST_ID run
    unset ORLOP_TEST_ID
    trap '' HUP INT TERM
    cd /
    while [ -e /proc/$$/ns/net ]; do nap 0.5; done # unlike `kill -0`, false for a zombie
    kill_marked_processes "$mark"
    [ -d "$test_dir" ] || return 0
    while read -r run; do
        (export ORLOP_RUN_DIR=$run && node_kill)
    done < <(find "$test_dir" -maxdepth 5 \( -name anchor.lock -printf '%h\n' \) -o \( -name run -type d -print \) | sort -u)
    awk -v dir="$test_dir/" 'index($5, dir) == 1 {print $5}' /proc/self/mountinfo | sort -r | xargs -r -n 1 umount --lazy
    rm -rf --one-file-system "$saved" "$test_dir"
}

# kill_marked_processes NAME=VALUE: repeats, because a supervisor may start a process meanwhile.
kill_marked_processes() {
    local self=$BASHPID pid pids
    for _ in {1..20}; do
        pids=()
        for pid in $(exec grep -lszxF "$1" /proc/[0-9]*/environ); do
            pid=${pid//[^0-9]/}
            if [ "$pid" != "$self" ] && kill -STOP "$pid"; then pids+=("$pid"); fi
        done
        [ ${#pids[@]} != 0 ] || break
        kill -KILL "${pids[@]}"
    done
}
