#!/bin/bash
# ACME against Pebble, lego and Knot DNS: external account binding, and a wildcard certificate that is issued and renewed for two
# proxies, with a 503 at each step and the leader killed during an order. Then an incomplete chain, a rate limit and foreign challenges.
. "$(dirname "$0")/../../lib/cluster.sh"
. "$test_root/tests/lib/routes.sh"
. "$test_root/tests/lib/dns_zone.sh"
pebble=$("$test_root/tests/lib/pebble_install" --path)
command -v "$pebble" >/dev/null || { echo "SKIP: needs $pebble"; exit 77; }
names 192.0.2.254 acme.test
names 192.0.2.2 a.shop.test shop.test private.lan.shop.test
names 192.0.2.3 b.shop.test
cluster_new 3
on 1 orlop image import "$images/nginx.tar" nginx >/dev/null || fail "import"

dns_start

eab_key=zWND-M6eQGHWpSRTPal5eIUYFTu7Eaj_IoguysqZ9wG44nMEtx3MUAsUDkMTQ1w
certificate acme acme.test
cat >pebble.json <<JSON
{"pebble": {"listenAddress": ":14001", "managementListenAddress": ":15000", "certificate": "acme.crt", "privateKey": "acme.key",
            "httpPort": 80, "tlsPort": 443, "externalAccountBindingRequired": true, "externalAccountMACKeys": {"shop": "$eab_key"}}}
JSON
PEBBLE_VA_NOSLEEP=1 PEBBLE_AUTHZREUSE=0 PEBBLE_WFE_NONCEREJECT=0 "$pebble" -config pebble.json -dnsserver 192.0.2.4:53 >pebble.log 2>&1 &
helpers+=($!)
python3 "$test_root/tests/lib/acme_faults.py" >>requests 2>proxy.log &
helpers+=($!)
wait_until 30 curl -sf --cacert acme.crt -o acme-ca.crt https://acme.test:15000/roots/0 || fail "pebble: $(cat pebble.log)"
wait_until 30 curl -sf --cacert acme.crt "$acme" || fail "the fault proxy: $(cat proxy.log)"

site_conf web >web.conf
deploy() { # ROUTES
    cat >compose.yaml <<YAML
name: shop
services:
  web:
    image: nginx
    configs: [{source: web, target: /etc/nginx/conf.d/default.conf}]
    x-orlop: {route: [$1]}
configs: {web: {file: web.conf}}
YAML
    expect_code 0 on 1 orlop up
}
route() { expect_code 0 on 1 orlop route "$@"; }
get() { curl -sf --cacert acme-ca.crt "$@"; }
is_listed() { on 1 orlop route ls | grep -qE "$1"; }
await() { wait_until 180 "$@" || fail "$*: $(on 1 orlop route ls; tail -n 40 requests proxy.log)"; }
steps=(dir nonce-plz sign-me-up order-plz authZ chalZ my-order finalize-order certZ)
busy_at_each_step() {
    : >requests
    for step in "${steps[@]}"; do echo busy >"fault.$step"; done
}
expect_each_step_retried() {
    for step in "${steps[@]}"; do grep -qx "$step 503" requests || fail "no 503 at $step: $(cat requests)"; done
    ! grep early requests || fail "Retry-After was ignored"
}

echo "== each missing setting is explained"
route set --node m2 --node m3 --acme "$acme" --acme-root acme.crt
deploy "'*.shop.test'"
await is_listed "a wildcard needs the DNS challenge"
route set --dns nonesuch --dns-resolver 192.0.2.4
await is_listed "requires external account binding"
printf '%s\r\n' "$eab_key" >eab.key
expect_code 1 on 1 orlop route set --eab-id shop --eab-key knot.conf
route set --eab-id shop --eab-key eab.key
await is_listed "lego failed: unrecognized DNS provider: nonesuch"
echo "RFC2136_NAMESERVER=secret:with:colons" >dns.env
route set --dns rfc2136 --dns-credentials dns.env
await is_listed 'lego failed: (rfc2136|dnsupdate): .*address \*\*\*: too many colons'
expect_code 1 on 1 orlop route set --dns-credentials knot.conf
expect_match "a wrong file" "knot.conf:1: expected NAME=VALUE" "$out"

echo "== issued"
busy_at_each_step
echo "busy lost" | tee fault.chalZ >fault.finalize-order
printf '%s\r\n' $'\xef\xbb\xbf# Knot' "export RFC2136_NAMESERVER=192.0.2.4" RFC2136_TSIG_KEY=lego "RFC2136_TSIG_SECRET='$tsig' " \
    RFC2136_TSIG_ALGORITHM=hmac-sha256. RFC2136_POLLING_INTERVAL=1 >dns.env
route set --dns-credentials dns.env
await get https://a.shop.test
await get https://b.shop.test
expect_each_step_retried
failures=$(on 1 orlop events --since 1h --no-follow | grep -c "route.certificate .*HTTP 50")
expect "orders that a transient error ended" 0 "$failures"
! zone | grep TXT || fail "the challenge record was not removed"
first=$(served_certificate a.shop.test)
route set
expect_match "settings" "DNS challenge: rfc2136, for wildcards; resolver: 192.0.2.4" "$out"

echo "== renewed on the server's advice, and the leader is killed while the record is published"
echo hang hang hang hang >fault.chalZ
echo busy urgent urgent urgent >fault.renewalInfo
route retry
await grep -qx "chalZ hang" requests
grep -qx "order-plz replaces" requests || fail "the order does not name the certificate that it replaces: $(cat requests)"
find_lego() { lego_pid=$(pgrep -x lego --ns "${holder_of[$1]}" --nslist net) && ordering=$1; }
find_leader() { find_lego 1 || find_lego 2 || find_lego 3; }
await find_leader
expect "lego's privileges" "65533 0000000000000000 1" "$(awk '/^(Uid|CapPrm|NoNewPrivs):/ {print $2}' "/proc/$lego_pid/status" | xargs)"
! grep -aqF -e "$tsig" -e "$eab_key" "/proc/$lego_pid"/{cmdline,environ} || fail "a secret is in lego's arguments or environment"
: >fault.renewalInfo
busy_at_each_step
kill -KILL "$(as "$ordering" holder scheduler)"
is_renewed() { get "https://$1" && [ "$(served_certificate "$1")" != "$first" ]; }
await is_renewed a.shop.test
await is_renewed b.shop.test
expect_each_step_retried
[ ! -e "/proc/$lego_pid/exe" ] || fail "lego outlived its scheduler"

echo "== an incomplete chain does not replace the certificate; a long Retry-After is obeyed"
second=$(served_certificate a.shop.test)
echo urgent urgent urgent >fault.renewalInfo
echo leaf leaf leaf >fault.certZ
route retry
await is_listed "unusable: the chain is incomplete"
expect "the served certificate" "$second" "$(served_certificate a.shop.test)"
echo limited limited limited >fault.order-plz
before=$(date +%s)
route retry
await is_listed rateLimited
route ls
next=$(date +%s -d "$(sed -n 's/.*next attempt at \(.* UTC\).*/\1/p' <<<"$out")")
[ $((next - before)) -gt 86000 ] || fail "the next attempt is too early: $out"

echo "== HTTP and DNS challenges side by side; other tokens go to the app"
deploy "http://a.shop.test"
rm fault.*
route set --dns-domain lan.shop.test
deploy "shop.test, private.lan.shop.test"
await get https://shop.test
await get https://private.lan.shop.test # not in the zone, so only the DNS challenge can succeed
expect_match "a foreign challenge" "^web .*/acme-challenge/other " "$(get -L http://shop.test/.well-known/acme-challenge/other)"
! grep -rqF -e "$tsig" -e "$eab_key" "$test_dir"/?/run/logs || fail "a secret is in a log"
