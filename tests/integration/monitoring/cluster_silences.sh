#!/bin/bash
# What reaches a chat: one message for a deployment, nothing for a silenced problem, and no critical alert for a drained node.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
unset HTTP_PROXY HTTPS_PROXY ALL_PROXY http_proxy https_proxy all_proxy
cd "$test_dir" || exit 1
cluster_new 2 1
"$test_root/tests/integration/monitoring/webhooks.py" "$(address 254)" 8000 "$PWD" >receiver &
receiver=$!
test_cleanup() { kill "$receiver" && wait "$receiver"; }
ask() { on 1 orlop "$@"; }
chat() { jq -r '.text | split("\n")[0]' team.chat; }
problem() { ask status --format json | jq -r --arg code "$1" ".problems[] | select(.code == \$code) | $2"; }
# Messages are sent in order, so a later one shows that the earlier ones have arrived.
flush() { ask network create "$1" >/dev/null && eventually "network.created.* $1" chat; }
wait_until 30 grep -q listens receiver || fail "no receiver"
expect_code 0 ask image import "$images/busybox.tar" busybox
expect_code 0 ask image tag busybox busybox:other
expect_code 0 ask webhook add team "http://$(address 254):8000/team" --payload slack --kind 'problem.*' --kind service.update --kind network.created

for version in 1 2; do
    cat >compose.yaml <<YAML
name: shop
x-idle: &idle {image: busybox, command: [sleep, ${version}d], stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}}
services: {a: *idle, b: {<<: *idle, image: "busybox:other"}, added$version: {<<: *idle, deploy: {update_config: {monitor: 2s}}}, c: {<<: *idle, depends_on: [b]}}
YAML
    expect_code 0 ask up
done
flush deployed
expect "messages of the deployment" 1 "$(chat | grep -c '^service.update')"
expect_match "its text" '^service.update shop.*revision [0-9]+ .*deployed by .*done, 4 services' "$(chat)"
expect_code 0 ask down

expect_output 1 "unknown problem code" ask silence add node.dwon
expect_code 5 ask silence add --node m9
expect_code 1 ask silence add --node m2 --for 31d
expect_code 5 ask silence rm none

silence=$(ask silence add --node m2 --comment 'new disk') || fail "silence add"
expect_output 0 "^$silence .* m2 .* new disk" ask silence ls
machine_kill 2
eventually '^critical [1-9]' problem node.down '"\(.severity) \(.silenced_until_unix_ms)"'
expect_output 9 "Silenced until" ask status
flush silenced
expect_absent "messages during the silence" node.down\|'is down' chat
expect_code 0 ask silence rm "$silence"
eventually '^\[critical\] problem.opened.*m2 is down' chat
silence=$(ask silence add --node m2) || fail "silence add" # the alert that was sent still gets its end
machine_on 2 && machine_boot 2
eventually '^\[ok\] problem.resolved' chat
expect_code 0 ask silence rm "$silence"

expect_code 0 ask node drain m2
: >team.chat
machine_kill 2
eventually '^\[warning\] problem.opened.*m2 is drained and down' chat
expect_code 8 ask status
expect_code 0 ask silence add 'node.*' --for 1s
eventually '^0$' eval 'ask silence ls -q | wc -l'
