#!/bin/bash
# A container that splices from a silent socket into its output holds the lock of that FIFO. The keeper and the anchor keep
# working, and the container's call succeeds when data arrives.
. "$(dirname "$0")/../../lib/node.sh"
node_start
import busybox
cd "$test_dir" || exit 1
# BusyBox's cat copies with sendfile.
cat >compose.yaml <<'YAML'
name: a
services:
  copy:
    image: busybox
    network_mode: host
    stop_grace_period: 0s
    command: [sh, -c, "exec 9>/dev/stdout; exec nc -l -p 7000 -e sh -c 'exec cat >&9'"]
  other: {image: busybox, command: [echo, started], profiles: [manual]}
YAML
expect_code 0 orlop up
listens() { ss -Hltn 'sport = 7000' | grep -q .; }
wait_until 30 listens || fail "nc does not listen: $(orlop logs copy)"
pid=$(node_processes)
exec {socket}<>/dev/tcp/127.0.0.1/7000

# On failure the lock is released first, or the node could not be stopped.
check() { wait_until 30 "${@:2}" || { kill -KILL "$pid"; fail "$1"; }; }
in_sendfile() { [[ $(<"/proc/$pid/syscall") == *" 0x1 0x0 0x0 "* ]]; }
logged() { timeout 30 "$ORLOP_BUILD/cli/orlop" logs copy | grep -qw "$1"; }
starts() { timeout 60 "$ORLOP_BUILD/cli/orlop" run --rm -T other </dev/null | grep -qx started; }
sent() { [ "$(awk '/^wchar/ {print $2}' "/proc/$pid/io")" -gt "$1" ] && in_sendfile; }

# The keeper finds a line in the FIFO when the next call has taken the lock.
check "cat does not use sendfile" in_sendfile
keeper=$(holder keeper)
before=$(awk '/^wchar/ {print $2}' "/proc/$pid/io")
kill -STOP "$keeper"
echo one >&"$socket"
wait_until 30 sent "$before"
copied=$?
kill -CONT "$keeper"
expect "cat has copied the line" 0 $copied
check "the line is not logged" logged one
check "no container starts" starts

# A new keeper opens the FIFO, and the anchor closes the descriptor of the old one. Only a working anchor starts the second.
replaced() { [ -n "$(holder keeper)" ] && [ "$(holder keeper)" != "$keeper" ]; }
for line in two three; do
    check "cat has left sendfile" in_sendfile
    keeper=$(holder keeper)
    kill -KILL "$keeper"
    check "no new keeper" replaced
    check "no container starts with a new keeper" starts
    echo $line >&"$socket"
    check "line $line is not logged" logged $line
done
expect "the log" "one two three" "$(orlop logs --no-log-prefix copy | xargs)"
expect_code 0 orlop down
