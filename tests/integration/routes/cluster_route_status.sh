#!/bin/bash
# `route ls`, `why` and `status` agree about a broken route. Idle and stopped apps and maintenance pages are not problems.
# shellcheck source=tests/lib/paths.sh
. "$(dirname "$0")/../../lib/paths.sh"
command -v haproxy /usr/sbin/haproxy >/dev/null || { echo "SKIP: needs haproxy"; exit 77; }
cluster_new 2 1
cd "$test_dir" || exit 1
expect_code 0 on 1 orlop image import "$images/busybox.tar" busybox
expect_code 0 on 1 orlop route set --node m1
cat >compose.yaml <<'YAML'
name: shop
x-web: &web
  image: busybox
  command: [httpd, -f]
  stop_signal: SIGKILL
  deploy: {placement: {constraints: [node.hostname == m2]}}
services:
  idle: {<<: *web, x-orlop: {route: "http://idle.test"}}
  stopped: {<<: *web, x-orlop: {route: "http://stopped.test"}}
  maintenance: {<<: *web, x-orlop: {route: {host: maintenance.test, tls: false, port: 81, maintenance: true}}}
  wrong: {<<: *web, x-orlop: {route: {host: wrong.test, tls: false, port: 81}}}
  occupier: {<<: *web, network_mode: host}
YAML
expect_code 0 on 1 orlop up idle stopped maintenance occupier
expect_code 0 on 1 orlop stop stopped
expect_code 0 on 1 orlop up -d wrong
problems() { on 1 orlop status --format json | jq -r '[.problems[] | "\(.code):\(.node)\(.service)"] | sort | join(" ")'; }

case_one_proxy_cannot_bind() {
    wait_until 60 nc -z "$(address 2)" 80 || fail "port 80 is not occupied"
    expect_code 0 on 1 orlop route set --node m1 --node m2
    eventually "route.proxy_down:m2" problems
    expect_output 9 "the proxy on node m2: .*80" on 1 orlop status
    expect_code 0 on 1 orlop stop occupier
    eventually "^(route.unavailable:wrong)?$" problems
}

case_proxy_cannot_reach_the_replicas() {
    drop iifname m1 oifname m2
    eventually "idle.test .*the proxy on node m1 cannot reach" on 1 orlop route ls
    eventually "idle.test: the proxy on node m1 cannot reach" on 1 orlop why idle
    repair
    eventually "idle.test .* served" on 1 orlop route ls
}

# The other services are older than `wrong`, so their startup delay has passed too.
case_only_the_closed_port_is_a_problem() {
    eventually "^route.unavailable:wrong$" problems
    expect_output 9 "wrong.test: nothing listens on 81" on 1 orlop status
    expect_output 0 "wrong.test .*nothing listens on 81" on 1 orlop route ls
    expect_match "why" "wrong.test: nothing listens on 81" "$(on 1 orlop why wrong)"
    expect_code 0 on 1 orlop stop wrong
    eventually "^Health: +healthy" on 1 orlop status
}
run_cases "$@"
