#!/bin/bash
# Request logs, route metrics and canary releases, with three schedulers and two route nodes.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
. "$test_root/tests/lib/routes.sh"
names 192.0.2.1 shop.test
cluster_new 3
certificate shop shop.test
cat shop.crt shop.key >shop.pem
ask() { on 1 orlop "$@"; }
ask image import "$images/nginx.tar" nginx >/dev/null || fail "import"
ask route set --node m1 --node m2 || fail "route set"

# release WORD CANARY [FAILING]: always healthy; returns 500 for the paths that match FAILING.
release() {
    cat >web.conf <<EOF
access_log off;
server { listen 81; return 200 "$1\n"; }
server {
    listen 80;
    location ~ ${3-^/error} { return 500 "failed\n"; }
    location / { return 200 "$1\n"; }
}
EOF
    cat >compose.yaml <<EOF
name: shop
services:
  web:
    image: nginx
    ports: ["8081:81"]
    configs: [{source: web, target: /etc/nginx/conf.d/default.conf}]
    healthcheck: {test: [CMD, wget, -qO-, "http://127.0.0.1:81"], interval: 1h, start_period: 1h, start_interval: 100ms}
    deploy: {replicas: 2, update_config: {monitor: 100ms}}
    x-orlop:
      route: {host: shop.test, port: 80, certificate: pem, key: pem}
      canary: $2
configs: {web: {file: web.conf}}
secrets: {pem: {file: shop.pem}}
EOF
}
long='{share: 25%, duration: 1h}' short='{share: 25%, duration: 1s}'
get() { curl -sk --connect-to "::192.0.2.${2-1}:" "https://shop.test$1"; }
serves() { [ "$(get '/a[1-20]a' | sort -u | xargs)" = "$1" ]; }
await_serves() { wait_until 60 serves "$1" || fail "the route does not serve '$1': $(ask why)"; }
# holds FILTER COMMAND...: the jq filter is true for the command's JSON.
holds() { ask "${@:2}" --format json >out.json && jq -e "$1" out.json; }
await() { wait_until 60 holds "$@" || fail "not $1: $(head -c 3000 out.json)"; }
fails_with() { ! ask "${@:2}" >out.txt 2>&1 && grep "$1" out.txt; }
await_error() { wait_until 60 fails_with "$@" || fail "no error '$1': $(cat out.txt)"; }
update_says() { ask why | grep -q "$1"; }

echo "== invalid settings"
for wrong in '{share: 0%}' '{share: 51%}' '{share: 10}' '{duration: 0s}' '{duration: 25h}' '{steps: 2}'; do
    release one "$wrong"
    out=$(ask up 2>&1) && fail "accepted $wrong"
    expect_match "the position of $wrong" "compose.yaml:11" "$out"
done
for wrong in --status=6xx --tail=0 --tail=10001 --since=soon; do expect_code 2 ask -p shop route logs "$wrong"; done

echo "== the request log and the metrics"
release one "$long"
expect_code 0 ask up
expect_code 5 ask canary promote
for proxy in 1 2; do wait_until 60 served_certificate shop.test "192.0.2.$proxy" || fail "proxy $proxy does not serve"; done
await_serves one
second_serves() { [ "$(get / 2)" = one ]; }
wait_until 60 second_serves || fail "the second proxy does not serve"
get '/error/first?token=hunter2' >/dev/null
await 'length == 1' route logs --status 500
get '/error/[1-2]' 2 >/dev/null
expect "the redirect" 308 "$(status_of http://shop.test/plain)"
await 'map(.node + .path) == ["m1/error/first", "m2/error/1", "m2/error/2"]' route logs --status 500
await '.[0] | [.service, .revision, .client, .method, .host] == ["web", 1, "192.0.2.254", "GET", "shop.test"]' route logs --status 500 -n 1
await 'map([.path, .revision]) == [["/plain", 0]]' route logs web --status 3xx
await '. == []' route logs --until 1h
await_error "no such service: wbe" route logs wbe
has_row() { ask route logs | grep -E "web +1 +192.0.2.254 +500 .* GET shop.test/error/first$"; }
wait_until 60 has_row || fail "the table: $(ask route logs)"
expect_empty "queries on disk" grep -rl hunter2 "$test_dir/1/state/requests"
await '.[0] | .route == "shop.test" and .total.statuses[3] == 1 and .revisions[0].total.statuses[5] == 3' route stats
token=$(ask token create --api --role viewer 2>/dev/null)
api() { on 1 curl -sf -H "Authorization: Bearer $token" "http://127.0.0.1:738$1"; }
has_metrics() {
    api /metrics >scraped && grep -Fx 'orlop_route_requests_total{app="shop",service="web",host="shop.test",node="m1",code="3xx"} 1' scraped &&
        grep '^orlop_route_latency_seconds_bucket{.*node="m2",le="+Inf"} [1-9]' scraped &&
        api '/api/v1/route-stats?history=true' | jq -e '.routes[0] | (.step_requests | add) == .total.requests'
}
wait_until 60 has_metrics || fail "metrics: $(grep orlop_route scraped)"

echo "== a tenant sees nothing of them"
ask tenant create acme --isolation container --host acme.test >/dev/null 2>&1 || fail "tenant create"
await '. == []' --tenant acme route stats
await_error "there is no app shop" --tenant acme route logs

echo "== a tenant's own route and canary release"
tenant_up() {
    echo "services: {web: {image: nginx, environment: [V=$1], x-orlop: {route: 'http://acme.test', canary: {}}}}" >acme.yaml
    expect_code 0 ask --tenant acme -p shop -f acme.yaml up "${@:2}"
}
tenant_up 1
wait_until 60 curl -sf --connect-to ::192.0.2.1: http://acme.test/ || fail "the tenant's route"
await 'map(.app + " " + .host + .path) | unique == ["shop acme.test/"]' --tenant acme route logs
await 'map(.route) == ["acme.test"]' --tenant acme route stats
tenant_up 2 -d
await 'map([.app, .percent]) == [["shop", 10]]' --tenant acme canary ls
expect_code 0 ask --tenant acme canary abort
expect_code 0 ask --tenant acme -p shop -f acme.yaml down

echo "== requests are logged while the agent is dead"
agent=$(as 2 holder agent)
kill -STOP "$agent"
get /error/unattended 2 >/dev/null
kill -9 "$agent"
await 'length == 4 and .[3].path == "/error/unattended"' route logs --status 500

echo "== a healthy release that fails a fifth of its requests is reverted"
release two "$long" '[05]$'
(ask up >up.out 2>&1; echo $? >up.code) &
up_ended() { get '/[1-101]'; [ -s up.code ]; }
wait_until 60 up_ended || fail "not reverted: $(ask canary ls)"
cat up.out
[ "$(cat up.code)" != 0 ] || fail "up succeeded"
expect_match "the reason" "back to revision 1: the canary returned 5xx for [0-9]+ of" "$(cat up.out)"
await_serves one
await '.[0].revisions[0] | .revision == 2 and .total.statuses[5] >= 5' route stats
ask route stats

echo "== a good release is promoted without a failed request, across a change of leader"
load_start https://shop.test
release three "$long"
expect_code 0 ask up -d
await '.[0].counts | .new_requests >= 100 and (.new_requests / (.new_requests + .old_requests) | . > 0.22 and . < 0.28)' canary ls
counted=$(jq '.[0].counts.new_requests' out.json)
ask canary ls
expect "the published port" one "$(curl -s -H 'Connection: close' 'http://192.0.2.1:8081/[1-20]' | sort -u)"
expect_code 5 ask --tenant acme canary abort
find_leader() { old=$(leader) && [ -n "$old" ]; }
wait_until 60 find_leader || fail "no leader"
another_leads() {
    local now
    now=$(leader $((old % 3 + 1)))
    [ "$now" != "$old" ] || kill -9 "$(as "$old" holder scheduler)"
    [ -n "$now" ] && [ "$now" != "$old" ]
}
wait_until 60 another_leads || fail "no new leader"
await ".[0].counts.new_requests > $counted" canary ls
release three "$short" # a shorter time restarts nothing
expect_code 0 ask up
await_serves three
expect_match "the event" "promoted: the canary returned 5xx for 0 of [1-9]" "$(ask events --since 1h --no-follow)"

echo "== abort and promote by hand"
release four "$long"
expect_code 0 ask up -d
await_serves "four three"
expect_code 5 ask canary abort other
expect_code 0 ask canary abort web
wait_until 60 update_says "was rolled back.*a user aborted" || fail "$(ask why)"
await_serves three
expect_code 0 ask up -d
await_serves "four three"
expect_code 0 ask canary promote
expect_code 0 ask up
await_serves four

echo "== a rollback skips releases that were never promoted, and has no canary stage"
release five "$long"
expect_code 0 ask up -d
release five '{share: 25%, duration: 2h}'
expect_code 0 ask up -d
expect_code 0 ask canary abort
release six "$long"
expect_code 0 ask up -d
release seven "$short"
expect_code 0 ask up
expect_code 0 on 1 timeout 300 orlop app rollback
await_serves four
expect "the reverted release" "2 web failed" "$(ask app history --format '{{.Revision}} {{.Result}}' | grep '^2 ')"
load_stop
echo "${failures?} of ${requests?} requests have failed"
expect "failed requests" 0 "$failures"

echo "== scale during a canary stage"
release scaled "$long"
expect_code 0 ask up -d
await_serves "four scaled"
for replicas in 3 2; do # returns while the canary stage continues
    expect_code 0 on 1 timeout 120 orlop scale web=$replicas
    expect "containers, with the canary" $((replicas + 1)) "$(ask ps -q --status running | wc -l)"
    expect "the published port" four "$(curl -s -H 'Connection: close' 'http://192.0.2.1:8081/[1-20]' | sort -u)"
done
expect_code 0 ask canary promote
expect_code 0 ask up

echo "== a route node restarts"
# coverage QUERY: one character for each step: unmeasured (-), incomplete (i) or complete (c).
coverage() {
    api "/api/v1/route-stats?$1" | jq -r '[.step_measured, .step_incomplete] | transpose | map(if .[1] then "i" elif .[0] then "c" else "-" end) | add'
}
eventually '^-*i+c+$' coverage history=true
measured=$(coverage history=true | tr -d -)
kill -KILL "$(as 2 holder agent)"
# The steps that were complete now have only the counts of m1.
eventually "^-*i{${#measured},}c+\$" coverage history=true
expect_match "the stored history" 'ic*-?$' "$(coverage hours=24)"

echo "== a route node is down"
machine_kill 2
await_error "route node m2 did not respond" route stats
expect_match "the last hour" '^-*i+$' "$(coverage history=true)"
expect_match "the last day" '^-*i+-?$' "$(coverage hours=24)"

echo "== it is no longer a route node, and its counts stay missing"
measured=$(coverage history=true | tr -d -)
expect_code 0 ask route set --node m1
eventually "^-*i{${#measured},}c+\$" coverage history=true
