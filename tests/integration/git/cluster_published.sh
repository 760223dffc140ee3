#!/bin/bash
# The API, the dashboard and webhooks behind routes with certificates from Pebble, and a Gitea that verifies them.
# m1 leads, m2 is a follower with a proxy, and m3 has a proxy but no scheduler.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/gitea.sh
. "$test_root/tests/lib/gitea.sh"
# shellcheck source=tests/lib/routes.sh
. "$test_root/tests/lib/routes.sh"
names 192.0.2.254 acme.test
names 192.0.2.2 orlop.test hooks.test
cluster_new 3 2
acme_start 7776000
SSL_CERT_FILE=$test_dir/acme-ca.crt gitea_start "$(address 254)"
helpers+=("$gitea_pid")
export CURL_CA_BUNDLE=$test_dir/acme-ca.crt

ask() { on 1 orlop "$@"; }
route() { ask route ls --format json | jq -r --arg url "https://$1" '.[] | select(.url == $url) | "\(.certificate) \(.serving) \(.trouble)"'; }
compose() {
    cat >compose.yaml <<YAML
services:
  web: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, environment: {VERSION: "$1"}, deploy: {update_config: {monitor: 1ms}}, ${2-}}
YAML
}
source_state() { ask source ls --format json | jq -r '.[0] | .state + " " + .deployed.id'; }
expect_code 0 ask image import "$images/busybox.tar" busybox
expect_code 0 ask token create --api
token=$(grep -oE 'orlop[A-Za-z0-9_-]{30,}' <<<"$out" | head -n 1)
bearer=(-H "Authorization: Bearer $token")

case_unusable_settings_are_refused() {
    expect_output 1 "need an ACME server" ask route set --node m2 --api-host orlop.test
    expect_output 1 "proxy on a scheduler's node" ask route set --node m3 --acme "$acme" --api-host orlop.test
    expect_code 1 ask route set --node m2 --acme "$acme" --api-host '*.orlop.test'
    expect_output 1 "give only --api-host" ask route set --node m2 --acme "$acme" --api-host a.test --webhook-host a.test
}

case_webhooks_alone() {
    expect_code 0 ask route set --node m2 --node m3 --acme "$acme" --acme-root acme.crt --webhook-host hooks.test
    eventually '^acme 1 $' route hooks.test
    repository shop && compose 1 && push first
    expect_code 3 ask source add shop "$url" --token "$test_dir/token" --every 1h --status gitea --status-token "$test_dir/token"
    expect_code 0 ask source sync shop --wait --approve "$commit"
    expect_output 0 '^URL: +https://hooks.test/hooks/shop$' ask source webhook shop
    gitea_webhook shop https://hooks.test/hooks/shop "$(awk '/^Secret:/ {print $2}' <<<"$out")"
    eventually '^401$' status_of -d '{}' https://hooks.test/hooks/shop
    compose 2 && push second
    eventually "^current $commit" source_state

    local path
    for path in / /index.html /metrics /api/v1/app-list /api/v1/openapi.json /api/v1/login /hooks/shop /sandboxes; do
        expect "GET $path" 404 "$(status_of "${bearer[@]}" "https://hooks.test$path")"
    done
    expect "POST to the API" 404 "$(status_of "${bearer[@]}" -d '{}' https://hooks.test/api/v1/app-list)"
    # Over HTTP/2, the proxy may reset the stream before curl has sent the body, and curl then reports no status.
    expect "a path that leaves /hooks" 400 "$(status_of --http1.1 --path-as-is "${bearer[@]}" -d '{}' https://hooks.test/hooks/../api/v1/app-list)"
    expect "another Host" 404 "$(status_of "${bearer[@]}" -H 'Host: localhost' https://hooks.test/api/v1/app-list)"
    expect_empty "the API's port" on 2 ss -Hltn sport = :739
    expect_empty "the ports of a scheduler without a proxy" on 1 ss -Hltn sport = :739 or sport = :740
}

case_api_and_dashboard() {
    expect_code 0 ask route set --api-host orlop.test
    eventually '^acme 1 $' route orlop.test
    eventually '"shop"' curl -s "${bearer[@]}" https://orlop.test/api/v1/app-list
    expect "without a token" 401 "$(status_of https://orlop.test/api/v1/app-list)"
    expect "plain HTTP" 308 "$(status_of http://orlop.test/api/v1/app-list)"
    expect "the dashboard's origin" 200 "$(status_of "${bearer[@]}" -H 'Origin: https://orlop.test' -d '{}' https://orlop.test/api/v1/app-list)"
    local origin
    for origin in http://orlop.test https://hooks.test; do
        expect "the origin $origin" 403 "$(status_of "${bearer[@]}" -H "Origin: $origin" -d '{}' https://orlop.test/api/v1/app-list)"
    done
    expect_match "the page" 'content-security-policy' "$(curl -si https://orlop.test/)"
    expect_match "a connection is not shared by clients" '^Connection: close' "$(on 2 curl -si "${bearer[@]}" http://127.0.0.1:739/api/v1/whoami)"

    expect_output 0 '^https://orlop.test/#login=' ask dashboard
    expect "the login" 200 "$(status_of -d "{\"link\": \"$(sed -n 's/.*#login=//p' <<<"$out")\"}" https://orlop.test/api/v1/login)"
    expect_code 0 env PYTHONPATH="$test_root/tests/lib" python3 -B - "$token" <<'PYTHON'
import ssl, sys
from api_client import Api, WebSocket
api = Api("https://orlop.test:443", sys.argv[1], ssl.create_default_context(cafile="acme-ca.crt"))
assert next(api.events("overview?follow=true"))[0] == "message"
assert WebSocket(api, "exec").status == 101
assert WebSocket(api, "exec", "https://hooks.test").status == 403
PYTHON

    cd shop && compose 3 && push third
    status_link() { gitea_api GET "repos/team/shop/commits/$commit/status" | jq -r '.statuses[]? | .status + " " + .target_url'; }
    eventually '^success https://orlop.test/#/sources/shop$' status_link
}

case_rate_limit_is_for_each_client() {
    flood() { curl -s -Z -o /dev/null -w '%{http_code}\n' "https://hooks.test/[1-400]"; }
    eventually '429$' flood
    expect "another client" 404 "$(on 1 curl -s -o /dev/null -w '%{http_code}' --resolve hooks.test:443:192.0.2.2 https://hooks.test/)"
}

case_apps_cannot_share_the_hosts() {
    mkdir other && cd other || fail "mkdir"
    compose 1 'x-orlop: {route: {host: orlop.test, path: /other, port: 80}}'
    expect_output 1 "reserved for Orlop" ask -p other up -d
    compose 1 'x-orlop: {route: {host: other.test, port: 80, tls: false}}'
    expect_code 0 ask -p other up -d
    expect_output 1 "app other has a route on other.test" ask route set --api-host other.test
    expect_code 0 ask -p other down
}

case_routes_survive_a_reboot() {
    machine_kill 2
    machine_boot 2
    eventually '^200$' status_of "${bearer[@]}" https://orlop.test/api/v1/app-list
    expect "a proxy without a scheduler" 503 "$(status_of --resolve orlop.test:443:192.0.2.3 https://orlop.test/)"
}

case_unpublish() {
    expect_code 0 ask route set --webhook-host none
    expect_output 0 '^URL: +https://orlop.test/hooks/shop$' ask source webhook shop
    expect_code 0 ask route set --api-host none
    wait_until 60 prints_nothing on 2 ss -Hltn sport = :739 or sport = :740 || fail "the ports stay open"
    eventually '^000$' status_of https://orlop.test/
    expect_output 0 '^http://127.0.0.1' ask dashboard
}

run_cases "$@"
