#!/bin/bash
# `route set --sandbox-domain`: a wildcard certificate from Pebble, previews on port 443 of a follower, and nothing else there.
ORLOP_TEST_PATIENCE=${ORLOP_TEST_PATIENCE:-2}
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/sandbox.sh
. "$test_root/tests/lib/sandbox.sh"
require_guests
# shellcheck source=tests/lib/routes.sh
. "$test_root/tests/lib/routes.sh"
# shellcheck source=tests/lib/dns_zone.sh
. "$test_root/tests/lib/dns_zone.sh"
export ORLOP_MICROVM_EMULATION=1
domain=boxes.shop.test
o() { on 1 orlop "$@"; }

names 192.0.2.254 acme.test
cluster_new 2
dns_start
acme_start 864000 -dnsserver 192.0.2.4:53
expect_code 0 o image import "$images/base.tar" base
expect_code 0 o route set --node m2 --acme "$acme" --acme-root acme.crt
expect_output 1 'needs --dns' o route set --sandbox-domain $domain
printf '%s\n' RFC2136_NAMESERVER=192.0.2.4 RFC2136_TSIG_KEY=lego "RFC2136_TSIG_SECRET=$tsig" RFC2136_TSIG_ALGORITHM=hmac-sha256. \
    RFC2136_POLLING_INTERVAL=1 >dns.env
expect_code 0 o route set --dns rfc2136 --dns-resolver 192.0.2.4 --dns-credentials dns.env --sandbox-domain $domain
expect_code 0 o sandbox template create base --image base --memory 192m --disk 64m \
    --start 'echo preview >index.html; exec busybox httpd -f -p 8000' --ready 'busybox wget -qO- localhost:8000'
variables=$(o sandbox env --role sandboxes) || fail "sandbox env"
eval "$variables"
id=$(o sandbox create --timeout 1h) || fail "sandbox create"
names 192.0.2.2 {8000,49983}-"$id.$domain" "api.$domain"
get() { curl -sS --cacert acme-ca.crt "$@"; }
eventually '^preview$' get "https://8000-$id.$domain"

case_connections_are_kept() {
    expect "new connections" "1 0" "$(get --http1.1 -o /dev/null -o /dev/null -w '%{num_connects}\n' "https://8000-$id.$domain"/{,} | xargs)"
}

case_the_sdk_uses_the_domain() {
    node() { on 1 env -u E2B_SANDBOX_URL NODE_EXTRA_CA_CERTS=acme-ca.crt node "$@"; }
    sdk 'const s = await Sandbox.connect(args[0]);
        assert.equal(s.getHost(8000), `8000-${args[0]}.${args[1]}`);
        assert.equal((await s.commands.run("echo hello")).stdout, "hello\n");
        assert.equal(await (await fetch(await s.downloadUrl("index.html"))).text(), "preview\n")' "$id" $domain || fail "the SDK"
}

case_no_other_api_is_exposed() {
    local path
    for path in / /sandboxes /api/v1/openapi.json /api/v1/sandbox-list; do
        expect "$path" 404 "$(status_of --cacert acme-ca.crt -H "X-API-Key: $E2B_API_KEY" "https://api.$domain$path")"
    done
    expect "the daemon, without its token" 401 "$(status_of --cacert acme-ca.crt "https://49983-$id.$domain/files?path=index.html")"
}

case_no_app_can_route_a_sandboxs_name() {
    expect_output 1 "$domain" o -p thief -f - up <<<"services: {web: {image: base, expose: [80], x-orlop: {route: 8000-$id.$domain}}}"
}

run_cases "$@"
expect_code 0 o sandbox rm "$id"
