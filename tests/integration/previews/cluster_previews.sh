#!/bin/bash
# A new leader finishes the copy and the removal of a preview, and all previews share one wildcard certificate from Pebble.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/routes.sh
. "$test_root/tests/lib/routes.sh"
# shellcheck source=tests/lib/dns_zone.sh
. "$test_root/tests/lib/dns_zone.sh"
domain=pre.shop.test
names 192.0.2.254 acme.test
cluster_new 3
o() { on 1 orlop "$@"; }
dns_start
acme_start 864000 -dnsserver 192.0.2.4:53
expect_code 0 o image import "$images/busybox.tar" busybox
printf '%s\n' RFC2136_NAMESERVER=192.0.2.4 RFC2136_TSIG_KEY=lego "RFC2136_TSIG_SECRET=$tsig" RFC2136_TSIG_ALGORITHM=hmac-sha256. \
    RFC2136_POLLING_INTERVAL=1 >dns.env
expect_code 0 o route set --node m2 --acme "$acme" --acme-root acme.crt --dns rfc2136 --dns-resolver 192.0.2.4 \
    --dns-credentials dns.env --dns-domain $domain
cat >compose.yaml <<'YAML'
name: shop
services:
  web:
    image: busybox
    command: [httpd, -f, -h, /data]
    expose: [80]
    stop_signal: "${SIGNAL:-SIGKILL}"
    stop_grace_period: 1h
    volumes: ["data:/data"]
    deploy: {update_config: {monitor: 1ms}, placement: {constraints: [node.hostname == m3]}}
    x-orlop:
      route: "${ORLOP_PREVIEW_HOST:-http://shop.test}"
      snapshot: {before: [sh, -c, "touch /waiting; while [ -e /hold ]; do sleep 0.1; done; rm /waiting"]}
volumes: {data: }
YAML
in_app() { o -p "$1" exec -T web sh -c "$2" </dev/null; }
expect_code 0 o up
expect_code 0 in_app shop 'echo original >/data/rows'
expect_code 0 o preview enable shop --domain $domain
names 192.0.2.2 shop-{a,b}.$domain
get() { curl -sS --cacert acme-ca.crt "https://shop-$1.$domain/rows"; }
state() { o preview ls --format '{{.Name}} {{.State}}'; }
# The anchor restarts the scheduler once another one leads.
replace_leader() {
    local old pid
    old=$(leader) && pid=$(as "$old" holder scheduler) && kill -STOP "$pid" || fail "stop the leader"
    eventually "^[^$old]$" leader $((old % 3 + 1))
    kill -KILL "$pid"
    wait_until 120 cluster_is 3 3 || fail "the cluster does not recover"
}

case_the_leader_dies_during_the_copy() {
    expect_code 0 in_app shop 'touch /hold'
    expect_output 1 "timed out" o preview up a --wait-timeout 1
    wait_until 120 in_app shop 'test -e /waiting' || fail "no snapshot begins"
    expect_output 1 "not ready" o -p shop-a up
    replace_leader
    expect_code 0 in_app shop 'rm /hold'
    eventually '^a empty$' state
    expect_output 0 "^https://shop-a.$domain$" o preview up a
    eventually '^original$' get a
    expect_empty "snapshots" o snapshot ls -q
}

case_previews_share_a_certificate() {
    expect_code 0 o --env-file <(echo SIGNAL=SIGCONT) preview up b
    eventually '^original$' get b
    expect_output 0 "\*\.$domain" curl -sv --cacert acme-ca.crt "https://shop-b.$domain/rows"
    expect_absent "orders for single hosts" "acme.*host=shop-" cat "$test_dir"/[123]/run/logs/scheduler.log
}

case_the_leader_dies_during_the_removal() {
    expect_code 0 in_app shop-b 'echo preview >/data/rows'
    expect_code 0 o preview rm -d b
    replace_leader
    expect_output 0 '^b removing$' state
    expect_code 0 o kill shop-b-web-1
    expect_code 0 o preview rm a
    wait_until 120 prints_nothing state || fail "previews remain: $(state)"
    wait_until 120 prints_nothing find "$test_dir/3/state/volumes" -name 'shop-*' || fail "volumes remain"
    expect_empty "variables" o env ls -q
    expect "the original" original "$(in_app shop 'cat /data/rows')"
}

case_a_node_is_down() {
    expect_code 0 o preview up a
    machine_kill 3
    eventually 'm3 .*down' o node ls
    expect_output 1 "copy of the data is incomplete.*m3" o preview up b --wait-timeout 120
    expect_output 1 "waiting for node m3" o preview rm a --wait-timeout 120
    machine_boot 3
    eventually "^https://shop-b" o preview up b
    eventually '^original$' get b
    wait_until 120 prints_nothing find "$test_dir/3/state/volumes" -name 'shop-a*' || fail "volumes remain"
}

run_cases "$@"
