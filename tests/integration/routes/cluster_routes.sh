#!/bin/bash
# Routes in a cluster: an ACME server gives, renews and refuses certificates by way of two proxies; wrk asks while the service is
# scaled, updated and loses a node. ORLOP_TEST_ROUTE_PAUSE_MS=0 is as much load as the machine makes; ORLOP_TEST_ROUTE_ROUNDS repeats.
. "$(dirname "$0")/../../lib/cluster.sh"
. "$test_root/tests/lib/routes.sh"
names 192.0.2.254 acme.test elsewhere.test
names 192.0.2.1 shop.test forbidden.test
names 192.0.2.2 second.test
cluster_new 3 1
acme_start 30
on 1 orlop image import "$images/nginx.tar" nginx >/dev/null || fail "import"
# shop ROUTES PORT
shop() {
    cat >compose.yaml <<EOF
name: shop
services:
  web:
    image: nginx
    expose: ["$2"]
    configs: [{source: web, target: /etc/nginx/conf.d/default.conf}]
    healthcheck: {test: [CMD, wget, -qO-, "http://127.0.0.1:$2"], interval: 1h, start_period: 1h, start_interval: 100ms}
    deploy: {replicas: 3, update_config: {order: start-first, monitor: 100ms}}
    restart: always
    x-orlop: {route: [$1]}
configs: {web: {file: web.conf}}
EOF
    expect_code 0 on 1 orlop up
}
ask() { curl -sf --cacert acme-ca.crt "$@"; }
why_says() { on 1 orlop why | grep -q "$1"; }

echo "== certificates"
on 1 orlop route set --node m1 --node m3 --acme "$acme/typo" --acme-root acme.crt || fail "route set"
out=$(on 1 orlop route set --node m1 --node m2 --acme "$acme" 2>&1) || fail "route set"
expect "who is dropped" "m3" "$(sed -n 's/^orlop: \(.*\) no longer serves routes.*/\1/p' <<<"$out")"
expect_match "the root" "cleared the previous ACME server's CA" "$out"
on 1 orlop route set --acme none || fail "route set"
site_conf one >web.conf
shop "shop.test, second.test, forbidden.test, elsewhere.test" 80
expect_match "up" "https://shop.test: (it has no certificate, and no ACME server is configured|no proxy serves it)" "$out"
on 1 orlop route set --acme "$acme" --email me@shop.test || fail "route set"
wait_until 30 why_says "https://shop.test: .*own certificate is not trusted" || fail "$(on 1 orlop why)"
on 1 orlop route set --acme-root acme.crt || fail "route set"
wait_until 30 ask https://shop.test || fail "no certificate: $(on 1 orlop why)"
first=$(served_certificate shop.test)
wait_until 30 ask https://second.test || fail "none by way of the other proxy: $(on 1 orlop why)"
wait_until 30 ask --connect-to ::192.0.2.2: https://shop.test || fail "the other proxy lacks the first one's"
wait_until 30 why_says "https://forbidden.test: it has no certificate.*refuses (rejectedIdentifier)" || fail "$(on 1 orlop why)"
wait_until 30 why_says "https://elsewhere.test: .*refuses (connection): .*elsewhere.test" || fail "$(on 1 orlop why)"
expect_match "events" "route.certificate .*forbidden.test: the ACME server refuses" "$(on 1 orlop events --since 10m --no-follow)"
expect_match "the client" "for=192.0.2.254 " "$(ask https://shop.test)"
# Each replica, also those on other nodes, by each proxy.
for proxy in 1 2; do
    all_answer() { [ "$(ask --connect-to "::192.0.2.$proxy:" "https://shop.test/[1-12]" | cut -d' ' -f2 | sort -u | wc -l)" = 3 ]; }
    wait_until 30 all_answer || fail "proxy $proxy does not reach three replicas"
done
expect_empty "a node without a proxy has no keys" files_containing "BEGIN CERTIFICATE" "$test_dir/3/state/agent"

echo "== scaled, updated to another port, renewed"
load_start https://shop.test
for ((round = 0; round < ${ORLOP_TEST_ROUTE_ROUNDS-1}; round++)); do
    expect_code 0 on 1 orlop scale web=5
    expect_code 0 on 1 orlop scale web=2
    site_conf "new$round" $((8000 + round)) >web.conf
    shop shop.test $((8000 + round))
    expect "after the update" "new$round" "$(ask "https://shop.test/[1-12]" | cut -d' ' -f1 | sort -u)"
done
renewed() { [ "$(served_certificate shop.test)" != "$first" ]; }
wait_until 60 renewed || fail "not renewed: $(on 1 orlop why)"
load_stop
echo "$failures of $requests requests have failed"
expect "failed requests" 0 "$failures"
! on 1 orlop events --since 10m --no-follow | grep "forced" || fail "the proxy has kept connections to who leaves"

echo "== a node is lost"
expect_match "a replica on m3" " m3 " "$(on 1 orlop ps) "
load_start https://shop.test
machine_kill 3
mended() { on 1 orlop node ls | grep -q "^m3 .*down" && [ "$(as 1 proxy_says "show servers state" | awk 'NF > 7 && !/^#/ {print $7}' | xargs)" = "0 0 0" ] && on 1 orlop why --format json | grep -q "healthy.: *true"; }
wait_until 60 mended || fail "it does not heal: $(on 1 orlop why; as 1 proxy_says "show servers state")"
load_stop
echo "$failures of $requests requests have failed"
[ "$failures" -le 8 ] || fail "more than were in flight: $(cat wrk.out)"
