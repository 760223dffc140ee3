#!/bin/bash
# A release's new route restrictions apply before its containers get a request, and outlast its rejection. Relaxations wait.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/routes.sh
. "$test_root/tests/lib/routes.sh"
node_start >/dev/null
import busybox
expect_code 0 orlop route set --node "$(orlop node ls -q)"

# release VERSION ROUTES [SERVICES]: the service `gate` passes if it gets the file /pass, and fails if it gets /fail.
release() {
    cat >compose.yaml <<YAML
x-route: &route {host: $COMPOSE_PROJECT_NAME.test, tls: false, port: 80}
x-quick: &quick {image: busybox, stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}}
services:
  web:
    <<: *quick
    command: [sh, -c, "mkdir /admin; echo $1 | tee /index.html >/admin/index.html; exec httpd -f -h /"]
    x-orlop: {drain: 0s, route: [$2]}
  gate:
    <<: *quick
    command: [sh, -c, "[ $1 != one ] || touch /pass; until [ -e /fail ]; do sleep 0.1; done; exit 1"]
    healthcheck: {test: test -e /pass, interval: 1h, start_period: 1h, start_interval: 100ms}
    deploy: {update_config: {monitor: 1ms, order: stop-first}}
  ${3-}
secrets: {users: {file: users}}
YAML
}
password() { echo "ann:$(openssl passwd -1 "$1")" >users; }
get() { curl -s -m 10 -H "Host: $COMPOSE_PROJECT_NAME.test" "${@:2}" "http://127.0.0.1/${1-}"; }
code() { get "$@" -o /dev/null -w '%{http_code}'; }
first_release() { # APP ROUTES
    export COMPOSE_PROJECT_NAME=$1
    password first
    release one "$2"
    expect_code 0 orlop up
}
begin() { orlop up >up.log 2>&1 & }
decide() { # pass|fail EXIT-CODE
    wait_until 60 orlop exec -T gate sh -c "! test -e /pass && touch /$1" </dev/null || fail "no gate: $(<up.log)"
    wait $!
    expect "the exit code of up" "$2" $?
}

case_a_new_page_is_never_open() {
    first_release page '*route'
    eventually '^one$' get
    release two '*route, {<<: *route, path: /admin, basic_auth: {secret: users}}'
    begin
    eventually '^two$' get
    expect "the new page during the rollout" 401 "$(code admin/)"
    expect "with the password" two "$(get admin/ -u ann:first)"

    decide fail 6
    expect "the page after the rejection" 401 "$(code admin/)"
    eventually '^one$' get admin/ -u ann:first

    release one '*route'
    expect_code 0 orlop up
    eventually '^one$' get admin/
}

case_tighter_settings_apply_and_looser_ones_wait() {
    first_release both '{<<: *route, allow: [127.0.0.0/30]}, {<<: *route, path: /admin, allow: [127.0.0.1], basic_auth: {secret: users}}'
    eventually '^one$' get "" --interface 127.0.0.2
    password second
    release two '{<<: *route, allow: [127.0.0.1]}, {<<: *route, path: /admin, allow: [127.0.0.0/24], basic_auth: {secret: users}}'
    begin
    eventually '^two$' get
    expect "a client that is no longer allowed" 403 "$(code "" --interface 127.0.0.2)"
    expect "the old password" 401 "$(code admin/ -u ann:first)"
    expect "the new password" 200 "$(code admin/ -u ann:second)"
    expect "a client that is not yet allowed" 403 "$(code admin/ -u ann:second --interface 127.0.0.2)"

    decide pass 0
    eventually '^200$' code admin/ -u ann:second --interface 127.0.0.2
}

case_a_rejection_drops_forward_auth_with_its_service() {
    first_release auth '*route'
    release two '{<<: *route, forward_auth: {url: "http://auth:80/missing"}}' 'auth: {<<: *quick, command: [httpd, -f, -h, /]}'
    begin
    eventually '^404$' code
    decide fail 6
    eventually '^one$' get
}

case_a_rollback_from_a_route_with_cors_stays_open() {
    first_release cors '*route'
    release one '{<<: *route, cors: {origin_regex: "https://a", methods: [PUT]}, response_headers: {X-Release: two}}'
    expect_code 0 orlop up
    eventually '^X-Release' sh -c "curl -sI -H 'Host: cors.test' http://127.0.0.1/ | sed 's/^x-release/X-Release/'"
    expect_code 0 orlop app rollback
    eventually '^200 $' get "" -o /dev/null -w '%{http_code} %header{x-release}'
}

run_cases "$@"
