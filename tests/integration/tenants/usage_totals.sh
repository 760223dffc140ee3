#!/bin/bash
# `tenant usage` agrees with what a client measures, across crashes, and outlives containers and tenants.
export ORLOP_TEST_HISTORY_MS=250
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/internet.sh
. "$test_root/tests/lib/internet.sh"
cd "$test_dir" || exit 1
node_start
import busybox
for tenant in acme other; do expect_code 0 orlop tenant create $tenant --isolation container; done
acme() { orlop --tenant acme -p app "$@"; }
now_ms() { echo $((${EPOCHREALTIME/./} / 1000)); }
# Sums the days, since a test can span midnight.
total() { orlop tenant usage acme --format json | python3 -c 'import json, sys; print(sum(int(d[sys.argv[1]]) for d in json.load(sys.stdin)))' "$1"; }
at_least() { [ "$(total "$1")" -ge "$2" ]; }
expect_between() { # FIELD LEAST MOST
    wait_until 60 at_least "$1" "$2" || fail "$1: $(total "$1") is less than $2"
    [ "$(total "$1")" -le "$3" ] || fail "$1: $(total "$1") is more than $3"
}
crash() {
    kill -9 "$(holder "$1")"
    wait_until 60 acme exec -T idle true || fail "no exec after the $1's crash"
}

cat >compose.yaml <<'YAML'
services:
  idle: {image: busybox, command: [sleep, 1d], stop_signal: KILL, cpus: 1, mem_limit: 1000m}
  job: {image: busybox, profiles: [job]}
YAML
began=$(now_ms)
expect_code 0 acme up --wait
started=$(now_ms)

# Each shell uses one second of CPU time; `ulimit -t` counts ticks, which is not exact. A one-off can be gone before a poll.
# shellcheck disable=SC2016 # for the container
burn='while read -r _ _ _ _ _ _ _ _ _ _ _ _ _ user system _ </proc/$$/stat && [ $((user + system)) -lt 100 ]; do :; done'
for role in agent scheduler; do
    expect_code 0 acme exec -T idle sh -c "$burn"
    expect_code 0 acme run --rm -T job sh -c "$burn"
    expect "the upload" 5000000 "$(acme run --rm -T job sh -c 'head -c 5000000 /dev/zero | tr "\0" x >/b; wget -qO- --post-file /b http://11.0.0.1/')"
    crash $role
done
stopping=$(now_ms)
expect_code 0 acme down
ended=$(now_ms)

expect_between sent_bytes 10000000 10200000
expect_between cpu_ms 4000 6000
echo "CPU time: $(total cpu_ms) ms, of which 4000 in the loops; sent: $(total sent_bytes) bytes, of which 10000000 in bodies"
# The leader samples reservations once a second.
expect_between reserved_cpu_ms $((stopping - started - 3000)) $((ended - began + 3000))
expect_between memory_mib_seconds $((stopping - started - 3000)) $((ended - began + 3000))

expect_output 0 '^acme,20[0-9-]{8}(,[0-9]+){7}$' orlop tenant usage --format csv
expect_output 0 acme acme tenant usage
expect_absent "another tenant's view" acme orlop --tenant other tenant usage
expect_output 7 'for tenant other only' orlop --tenant other tenant usage acme
expect_output 5 'no such tenant' orlop tenant usage nobody
for date in 2026-02-30 yesterday 2026-1-1; do expect_output 1 'is not a date' orlop tenant usage --since $date; done
expect_absent "an earlier month" acme orlop tenant usage --until 2020-01-31

sent=$(total sent_bytes)
expect_code 0 orlop tenant rm acme
node_stop
node_start
expect "after the removal and a restart" "$sent" "$(total sent_bytes)"
expect_code 0 orlop tenant create acme --isolation container
expect_absent "a new tenant of the same name" acme acme tenant usage
