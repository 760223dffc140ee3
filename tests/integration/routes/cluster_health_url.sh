#!/bin/bash
# The proxies' health URL fails on a node that is drained, isolated or without its agent, and only there.
# shellcheck source=tests/lib/paths.sh
. "$(dirname "$0")/../../lib/paths.sh"
command -v haproxy /usr/sbin/haproxy >/dev/null || { echo "SKIP: needs haproxy"; exit 77; }
cluster_new 2 1
cd "$test_dir" || exit 1
expect_code 0 on 1 orlop image import "$images/busybox.tar" busybox
expect_code 0 on 1 orlop route set --node m1 --node m2
cat >compose.yaml <<'YAML'
name: shop
services:
  web:
    image: busybox
    command: [httpd, -f, -h, /etc]
    stop_signal: SIGKILL
    restart: always
    deploy: {update_config: {monitor: 100ms}}
    x-orlop: {route: "http://shop.test"}
YAML
expect_code 0 on 1 orlop node cordon m1
expect_code 0 on 1 orlop up
get() { curl -s --noproxy '*' -m 30 -w '%{http_code}' "http://$(address "$1")$2" "${@:3}" | xargs; }
health() { get "$1" /.well-known/orlop/health; }
app() { get "$1" /passwd -H "Host: shop.test" -o /dev/null; }
eventually "^ok 200$" health 1
eventually "^ok 200$" health 2
expect_code 0 on 1 orlop node activate m1

# A drain fails the URL before it ends, and the node still serves.
case_drain() {
    expect_code 0 on 1 orlop node drain m2
    expect "the drained node" "draining 503" "$(health 2)"
    expect "the other node" "ok 200" "$(health 1)"
    eventually 200 app 2
    expect_code 0 on 1 orlop node activate m2
    eventually "^ok 200$" health 2
}

case_isolated_node() {
    drop iifname m2 oifname m1
    eventually "^isolated 503$" health 2
    expect "the node with the container" "ok 200" "$(health 1)"
    repair
    eventually "^ok 200$" health 2
}

# The URL needs the agent, but no scheduler.
case_daemons() {
    paused=("$(as 1 holder scheduler)" "$(as 2 holder agent)")
    kill -STOP "${paused[@]}"
    eventually "^stale 503$" health 2
    expect "without a scheduler" "ok 200, 200" "$(health 1), $(app 1)"
    kill -CONT "${paused[@]}"
    eventually "^ok 200$" health 2
}

# A new agent adopts HAProxy, unless its configuration has another version.
case_configuration_version() {
    proxy_pid() { echo "show info" | nc -NU "$test_dir/2/run/routes/sock" | sed -n 's/^Pid: //p'; }
    proxy=$(proxy_pid)
    kill -KILL "$(as 2 holder agent)"
    sed -i 's|route: .*|route: {host: shop.test, tls: false, add_prefix: /missing}}|' compose.yaml
    expect_code 0 on 1 orlop up
    eventually 404 app 2
    expect "the process" "$proxy" "$(proxy_pid)"
    sed -i '1s/routes [0-9]*:/routes 3:/' "$test_dir/2/run/routes/haproxy.cfg"
    kill -KILL "$(as 2 holder agent)"
    sed -i 's|add_prefix: /missing|redirect_regex: [{match: passwd, to: group}]|' compose.yaml
    expect_code 0 on 1 orlop up
    eventually 302 app 2
    [ "$(proxy_pid)" != "$proxy" ] || fail "the old process still runs"
}
run_cases "$@"
