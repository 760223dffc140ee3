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
x-failing: &failing
  <<: *web
  command: [sh, -c, 'mkdir /cgi-bin; printf "#!/bin/sh\necho Status: 500 Error; echo" >/cgi-bin/x; chmod +x /cgi-bin/x; exec httpd -f']
networks: {six: {enable_ipv6: true}}
services:
  failing: {<<: *failing, x-orlop: {route: "http://failing.test"}}
  tolerant: {<<: *failing, x-orlop: {route: {host: tolerant.test, tls: false, error_threshold: 80%}}}
  anywhere: {<<: *web, deploy: {update_config: {monitor: 100ms}}, environment: [V], x-orlop: {route: "http://anywhere.test"}}
  staged: {<<: *web, environment: [V], x-orlop: {route: {host: staged.test, tls: false, port: 81}, canary: {duration: 1s}}}
  sticky: {<<: *web, environment: [V], x-orlop: {route: {host: sticky.test, tls: false, sticky: true}, canary: {share: 50%, duration: "${STAGE-1h}"}}}
  unchecked:
    <<: *web
    command: [sh, -c, 'touch /v${V-}; exec httpd -f']
    deploy: {update_config: {monitor: 1h, order: start-first}}
    x-orlop: {route: "http://unchecked.test"}
  four: {<<: *web, command: [httpd, -f, -p, "0.0.0.0:80"], networks: [six]}
  both: {<<: *web, networks: [six]}
  idle: {<<: *web, x-orlop: {route: "http://idle.test"}}
  stopped: {<<: *web, x-orlop: {route: "http://stopped.test"}}
  maintenance: {<<: *web, x-orlop: {route: {host: maintenance.test, tls: false, port: 81, maintenance: true}}}
  wrong: {<<: *web, ports: ["8082:82"], x-orlop: {route: [{host: wrong.test, tls: false, port: 81}, {host: also.test, tls: false, port: 83}]}}
  occupier: {<<: *web, network_mode: host}
YAML
expect_code 0 on 1 orlop up idle stopped maintenance occupier failing tolerant both four
expect_code 0 on 1 orlop stop stopped
expect_code 0 on 1 orlop up -d wrong
problems() { on 1 orlop status --format json | jq -r '[.problems[] | "\(.code):\(.node)\(.service)"] | sort | join(" ")'; }
node_of() { on 1 orlop ps --format json "$1" | jq -r ".[].node"; }
request() { on 1 curl -s --noproxy '*' -m 10 -o /dev/null -w '%{http_code}\n' -H "Host: $1.test" "http://127.0.0.1/${2-}" "${@:3}"; }

case_one_proxy_cannot_bind() {
    wait_until 60 nc -z "$(address 2)" 80 || fail "port 80 is not occupied"
    expect_code 0 on 1 orlop route set --node m1 --node m2
    eventually "route.proxy_down:m2" problems
    expect_output 9 "the proxy on node m2: .*80" on 1 orlop status
    expect_code 0 on 1 orlop stop occupier
    eventually "^([a-z._]+:wrong ?)*$" problems
}

case_proxy_cannot_reach_the_replicas() {
    drop iifname m1 oifname m2
    eventually "idle.test .*the proxy on node m1 cannot reach" on 1 orlop route ls
    eventually "idle.test: the proxy on node m1 cannot reach" on 1 orlop why idle
    eventually "service.unreachable:idle" problems
    # A replacement normally avoids the node of the old replica.
    for release in 1 2; do
        expect_code 0 on 1 env V=$release orlop up anywhere
        expect_output 0 "^m1$" node_of anywhere
        eventually 404 request anywhere
    done
    repair
    eventually "idle.test .* served" on 1 orlop route ls
}

# Half of these requests fail. The proxy itself responds with 503 for the last two hosts.
problems_under_traffic() {
    for host in failing tolerant maintenance stopped; do request $host cgi-bin/x && request $host; done >/dev/null
    nap 1
    problems
}

case_sustained_errors() {
    eventually 500 request tolerant cgi-bin/x
    expect "the proxy's responses" "503 503" "$(request maintenance) $(request stopped)"
    eventually "route.errors:failing" problems_under_traffic
    expect "the problems" route.errors:failing "$(problems | xargs -n1 | grep -v :wrong)"
    expect_output 9 "failing.test: revision 1 responds with 5xx" on 1 orlop status
    expect_output 0 "revision 1 responds with 5xx" on 1 orlop why failing
    expect_code 0 on 1 orlop stop failing
    expect_absent "after the stop" route.errors problems
}

case_server_without_ipv6() {
    eventually "note: shop-four-1 .* listens on 80 only with IPv4" on 1 orlop why four
    expect "a server on [::]" "both: 1 of 1 replicas are ready" "$(on 1 orlop why both | grep both)"
}

# The other services are older than `wrong`, so their startup delay has passed too.
case_only_the_closed_port_is_a_problem() {
    eventually "^route.unavailable:wrong service.port_closed:wrong$" problems
    expect_output 9 "wrong.test: nothing listens on 81.*also.test: nothing listens on 83" on 1 orlop status
    expect_output 0 "wrong.test .*nothing listens on 81" on 1 orlop route ls
    expect_match "why" "wrong.test: nothing listens on 81" "$(on 1 orlop why wrong)"
    expect_code 0 on 1 orlop stop wrong
    eventually "^Health: +healthy" on 1 orlop status
}

case_unreachable_canary_without_traffic() {
    expect_code 0 on 1 env V=1 orlop up staged
    expect_output 6 "clients cannot reach the canary: nothing listens on 81" on 1 env V=2 orlop up staged
}

# canary_after CURL_OPTION...: sends 20 requests, and prints the old revision's count and the stage.
canary_after() {
    request sticky '[1-20]' "$@" >/dev/null
    on 1 orlop canary ls --format json | jq -r 'map(select(.service == "sticky") | "\(.counts.old_requests) \(.state)")[0] // "decided"'
}

case_sticky_canary_waits_for_new_clients() {
    expect_code 0 on 1 env V=1 orlop up sticky
    has_cookie() { request sticky "" -c jar && grep -q orlop_ jar; }
    wait_until 60 has_cookie || fail "no cookie"
    expect_code 0 on 1 env V=2 orlop up -d sticky
    eventually "^[0-9]{3,} serving" canary_after -b jar
    expect_code 0 on 1 env V=2 STAGE=1s orlop up -d sticky
    eventually "waiting for 20 requests from new clients|decided" canary_after -b jar
    expect_output 0 "waiting for 20 requests from new clients" canary_after -b jar
    eventually decided canary_after
    expect_output 0 "promoted: the canary returned 5xx for 0 of [1-9]" on 1 orlop events --since 1h --no-follow
    expect_code 0 on 1 env V=2 STAGE=1s orlop up sticky # waits for the acceptance
}

case_replica_without_health_check_serves_while_it_is_monitored() {
    for release in 1 2; do
        expect_code 0 on 1 env V=$release orlop up -d unchecked
        eventually 200 request unchecked v$release
    done
}
run_cases "$@"
