#!/bin/bash
# Clients fail while a node's port proxy or container monitor hangs. `why` and `status` report the affected services,
# and the agent restarts the daemon.
. "$(dirname "$0")/../../lib/node.sh"
node_start
import busybox
cd "$test_dir" || exit 1
cat >compose.yaml <<'YAML'
name: a
x-server: &server {image: busybox, command: [httpd, -f], stop_signal: SIGKILL}
services:
  published: {<<: *server, ports: ["127.0.0.1::80"]}
  internal: *server
  stopped: *server
YAML
expect_code 0 orlop up
expect_code 0 orlop stop stopped
problems() { nap 1 && orlop status --format json | jq -r '[.problems[] | "\(.code):\(.service)"] | sort | join(" ")'; }
why() { nap 0.5 && orlop why "$@"; }

# The new agent has never had a response from this process, and leaves it alone.
case_port_proxy() {
    proxy=$(holder proxy)
    trap 'kill -CONT "$proxy"' EXIT
    kill -STOP "$proxy"
    kill -KILL "$(holder agent)"
    eventually "^service.impaired:published$" problems
    expect_output 8 "port proxy .* does not respond" orlop status
    expect_absent "a service without ports" "does not respond" why internal
    kill -CONT "$proxy"
    eventually "^Health: +healthy" orlop status
}

case_container_monitor() {
    token=$(orlop token create --api --role admin 2>/dev/null) || fail "no token"
    keeper=$(holder keeper)
    trap 'kill -CONT "$keeper"' EXIT
    kill -STOP "$keeper"
    eventually "container monitor .* does not respond" why internal
    expect_output 0 '"unmonitored": *true' curl -sS --retry 5 --retry-connrefused -H "Authorization: Bearer $token" 'http://127.0.0.1:738/api/v1/task-list?app=a'
    expect_absent "a stopped service" "does not respond" why stopped
    eventually '"healthy": *true' why --format json internal
    trap - EXIT
    [ "$(holder keeper)" != "$keeper" ] || fail "the container monitor was not restarted"
    expect_code 0 orlop exec -T internal true
}
run_cases "$@"
