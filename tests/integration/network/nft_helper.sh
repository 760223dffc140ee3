#!/bin/bash
# The agent keeps updating its rules when orlop-nft is killed, and beside sets that the host's libnftables cannot parse.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
lib=$(realpath "$(dirname "$0")/../../lib")
cd "$test_dir" || exit 1
cat >compose.yaml <<'YAML'
services:
  web:
    image: busybox
    command: [sh, -c, "echo hello >/tmp/index.html; exec httpd -f -p 80 -h /tmp"]
    stop_grace_period: 0s
YAML
responds() { [ "$(orlop exec -p "$1" web timeout 5 wget -qO- http://web)" = hello ]; }
deploy() {
    orlop up -d -p "$1" >out 2>&1 || fail "up $1: $(cat out)"
    wait_until 30 responds "$1" || fail "$1 does not respond"
}
node_start
import busybox
agent=$(holder agent)
deploy first
expect "libnftables in the agent" 0 "$(grep -c libnftables "/proc/$agent/maps")"

helper=$(pgrep -P "$agent" -x orlop-nft) && kill -KILL "$helper" # it is stopped when idle
wait_until 30 test ! -e "/proc/$helper/fd/3" || fail "the helper is still running"
nft list table inet orlop_hold >/dev/null || fail "the filters went with the helper"
deploy after-kill

python3 "$lib/newer_nft_set.py" orlop || fail "cannot add a set to Orlop's table"
deploy own-table
nft list table inet orlop >out || fail "Orlop's table was not replaced"

python3 "$lib/newer_nft_set.py" other || fail "cannot add a foreign set"
deploy foreign-table
expect "the agent" "$agent" "$(holder agent)"
kill -KILL "$agent"
deploy after-restart
nft flush ruleset || fail "cannot remove the foreign set" # the check for leftovers uses nft
node_stop
