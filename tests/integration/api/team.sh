#!/bin/bash
# Owners of credentials, `user revoke`, deploy tokens, developers, and the table of roles against the HTTP API's methods.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
unset HTTP_PROXY HTTPS_PROXY ALL_PROXY http_proxy https_proxy all_proxy
export ORLOP_CONFIG_DIR=$test_dir/config ORLOP_HTTP=7380
api=http://127.0.0.1:$ORLOP_HTTP/api/v1
cd "$test_dir" || exit 1
node_start >/dev/null
expect_code 0 orlop init --address 127.0.0.1
import busybox

token() { orlop "$@" 2>/dev/null || fail "orlop $*"; }
# context NAME TOKEN-OPTION...
context() { expect_code 0 orlop context create "$1" --host 127.0.0.1 --token "$(token token create "${@:2}")"; }
status_with() { curl -s -o /dev/null -w '%{http_code}' -H "Authorization: Bearer $1" "$api/app-list"; }
# compose APP VERSION [KEYS-OF-WEB [TOP-LEVEL]]
compose() {
    cat >compose.yaml <<YAML
name: $1
services:
  web: {image: busybox, command: [sleep, ${2}d], stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}, ${3-}}
${4-}
YAML
}

case_revoking_a_user_ends_all_their_access() {
    context laptop --role admin --user alice
    context desktop --role admin --user alice
    context bob --role admin --user bob
    local script link unused session join given follower stream credential
    script=$(token --context laptop token create --api --role admin)
    link=$(token --context laptop dashboard) unused=$(token --context desktop dashboard)
    log_in() { curl -s -H 'Content-Type: application/json' -d "{\"link\": \"${1#*=}\"}" "$api/login"; }
    session=$(log_in "$link" | jq -r .token)
    join=$(token --context laptop token create --role admin --user alice)
    given=$(token --context laptop token create --api --user carol)
    compose mine 1 && expect_code 0 orlop --context laptop up
    expect "the history" alice "$(orlop app history mine --format json | jq -r '.[-1].user')"
    curl -sf -H "Authorization: Bearer $session" -H 'Content-Type: application/json' -d '{"app": "mine", "verb": "life_restart"}' "$api/app-life" >/dev/null || fail "restart"
    expect_match "the audit log" "^alice token " "$(orlop audit --format json | jq -r '.[-1] | .user + " " + .credential')"
    expect "her credentials" "API token,certificate,certificate,join token,login link,session" \
        "$(orlop user ls --format json | jq -r 'map(select(.name == "alice") | .credentials[].kind) | sort | join(",")')"
    orlop --context desktop events --since 1h >events 2>&1 &
    follower=$!
    curl -sN -H "Authorization: Bearer $session" "$api/overview?follow=true" >overview &
    stream=$!
    wait_until 60 test -s events -a -s overview || fail "the streams do not start"

    silence=$(orlop --context laptop silence add 'backup.*' --for 20d) || fail "silence add"
    expect_output 0 "SSH keys" orlop --context bob user revoke alice
    expect_match "her silence" "orlop silence rm $silence" "$out"
    expect_match "what she has given away" "API token .*of carol.*orlop token rm" "$out"
    for credential in "$script" "$session"; do expect "a revoked token" 401 "$(status_with "$credential")"; done
    expect_match "an unused link" '"error"' "$(log_in "$unused")"
    for credential in laptop desktop; do expect_code 7 orlop --context $credential app ls; done
    expect_code 7 orlop context create again --host 127.0.0.1 --token "$join"
    wait $follower && fail "the follower has succeeded"
    wait $stream
    expect "another user's token" 200 "$(status_with "$given")"
    expect_absent "the list" alice orlop user ls
    expect_code 5 orlop user revoke nobody
    expect_code 0 orlop --context bob down
}

case_revoking_a_certificate_revokes_its_tokens() {
    expect_code 0 orlop context create leaver --host 127.0.0.1 --user leaver --token "$(token token create --role admin)"
    local script
    script=$(token --context leaver token create --api --role admin)
    eventually 200 status_with "$script"
    expect_code 0 orlop ca revoke leaver
    expect "the token" 401 "$(status_with "$script")"
}

case_deploy_token() {
    local given='ports: ["8080:80"], volumes: ["/etc/hostname:/host:ro"], x-orlop: {route: "http://shop.test"}' keys script
    compose other 1 'volumes: ["data:/data"]' 'volumes: {data: {}}' && expect_code 0 orlop up
    expect_code 0 orlop secret create shared compose.yaml
    expect_code 5 orlop token create --app shop --user ci
    compose shop 1 "$given" && expect_code 0 orlop up -d
    context ci --app shop --user ci
    ci() { orlop --context ci "$@"; }
    compose shop 2 "$given" && expect_code 0 ci up -d
    expect "the history" ci "$(ci app history shop --format json | jq -r '.[0].user')"
    compose shop 3 'ports: ["8080:80"]' && expect_code 0 ci up
    expect_output 0 "^hello" ci exec web echo hello
    for keys in ps logs why restart "app history shop" "app rollback shop -d --allow wider-access:web" "run --rm -T web true"; do
        # shellcheck disable=SC2086 # several words
        expect_code 0 ci $keys </dev/null
    done

    expect_code 0 ci --project-directory / -p shop run --rm -T web true </dev/null
    expect_code 7 ci --project-directory / -p shop run --rm -T -v /etc:/host web true </dev/null
    expect_code 7 ci --project-directory / -p other run --rm -T web true </dev/null
    expect_code 0 ci cp web:/etc/passwd passwd
    by_http() {
        jq -n --rawfile text compose.yaml '{files: {"compose.yaml": $text}}' |
            curl -sS --fail-with-body -H "Authorization: Bearer $1" -H 'Content-Type: application/json' -d @- "$api/deploy"
    }
    script=$(token token create --api --app shop --user ci)
    compose shop 9 "$given" && expect_code 0 by_http "$script"
    compose shop 9 'privileged: true' && expect_output 22 "only an administrator" by_http "$script"

    for keys in 'privileged: true' 'volumes: ["/etc/hostname:/host"]' 'volumes: ["/etc:/host:ro"]' 'network_mode: host' 'pid: host' \
        'cap_add: [SYS_ADMIN]' 'devices: [/dev/null:/dev/x]' 'security_opt: [seccomp=unconfined]' 'ports: ["8081:80"]' 'ports: ["81"]' \
        'volumes: [/var/run/docker.sock:/var/run/docker.sock]' 'x-orlop: {route: "http://bank.test"}'; do
        compose shop 4 "$keys" && expect_output 7 "only an administrator" ci up -d
    done
    refused() { compose shop 4 "$@" && expect_output 7 "only an administrator" ci up -d; }
    refused 'volumes: ["data:/x"]' 'volumes: {data: {name: other_data}}'
    refused 'volumes: ["data:/x"]' 'volumes: {data: {driver_opts: {type: none, o: bind, device: /etc}}}'
    refused 'networks: [x]' 'networks: {x: {name: other_default, external: true}}'
    refused 'secrets: [shared]' 'secrets: {shared: {external: true}}'
    compose shop 4 && expect_code 7 ci run --rm -T -v /etc:/host web true </dev/null
    expect_code 7 ci exec --privileged web true
    echo 'FROM busybox' >Dockerfile && expect_output 7 "cannot build" ci build -t x .
    expect_code 7 ci down
    expect_code 7 ci token create --app shop

    compose other 2 && expect_output 7 "for app shop" ci up
    expect_code 5 ci -p other stop
    ! ci exec other-web-1 true 2>/dev/null || fail "it has reached another app's container"
    expect "the apps that it sees" shop "$(ci app ls -q)"

    compose shop 5 && expect_code 0 orlop up
    compose shop 6 "$given" && expect_output 7 "only an administrator" ci up -d # the administrator has taken them away
    expect_code 0 orlop -p shop down
    compose shop 7 && expect_code 7 ci up
    expect_code 0 orlop -p other down -v
}

case_access_is_that_of_the_administrators_last_deployment() {
    local i given='volumes: ["/tmp:/host"]' database='  db: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, volumes: ["./compose.yaml:/x:ro"]}'
    ci() { orlop --context old "$@"; }
    expect_code 0 orlop network create proxy
    compose old 1 "$given, networks: [proxy]" "${database/\"*\"/}"$'\nnetworks: {proxy: {external: true}}' && expect_code 0 orlop up
    context old --app old --user old
    expect_code 0 ci run --rm -T web true </dev/null
    compose old 2 'volumes: ["/tmp:/host:ro"]' "$database" && expect_code 0 ci up --no-deps web
    for i in {2..13}; do expect_code 0 ci scale -d web=$((i % 2)); done
    compose old 3 "$given" && expect_code 0 ci up # after its revision has left the history

    compose old 4 && expect_code 0 ci up
    expect_output 0 "nothing changed" orlop up
    compose old 5 "$given" && expect_output 7 "only an administrator" ci up
    for i in {2..13}; do expect_code 0 ci scale -d web=$((i % 2)); done
    expect_output 7 "only an administrator" ci up # db still runs the first revision

    compose old 6 '' "${database/volumes*\}/privileged: true\}}" && expect_code 0 orlop up
    cp compose.yaml privileged.yaml
    compose old 7 && expect_code 0 orlop up --remove-orphans # the removal waits for the update
    expect_output 7 "only an administrator" ci -f privileged.yaml up

    expect_code 0 orlop -f privileged.yaml up
    compose old 8 && sed -i 's/monitor: 1ms/monitor: 5s/' compose.yaml && expect_code 0 orlop up -d --remove-orphans
    expect_code 0 ci scale -d web=2
    eventually "only an administrator" ci -f privileged.yaml up -d
    eventually '^1$' eval 'orlop -p old ps --services | wc -l'
    expect_output 7 "only an administrator" ci -f privileged.yaml up -d

    expect_code 0 ci scale web=1
    compose old 9 'ports: ["8000-8010:80"]' && expect_code 0 orlop up -d
    expect_code 0 ci scale -d web=3
    eventually '^3$' eval 'orlop -p old ps | grep -c ":800"'
    local scaled
    scaled=$(ci app history old --format json | jq '.[0].revision')
    compose old 10 'ports: ["8000-8010:80"]' && expect_code 0 ci up -d
    expect_code 0 ci app rollback old -d --to "$scaled" --allow wider-access:web # the accepted release may still be the one without ports
    expect_code 0 orlop down
}

case_developer() {
    local keys script
    compose other 1 'environment: [PASSWORD=hidden]' && expect_code 0 orlop up
    compose shop 1 'ports: ["8080:80"]' && expect_code 0 orlop up
    expect_output 1 "needs apps" orlop token create --role developer
    context dev --role developer --app shop --app new --user dana
    dev() { orlop --context dev "$@"; }
    expect_output 0 "dana .*developer +shop,new" orlop user ls

    expect_code 0 dev -p shop env set WORD=stored
    # shellcheck disable=SC2016 # Compose interpolates it
    compose shop 2 'ports: ["8080:80"], environment: ["WORD=${WORD}"], volumes: ["./compose.yaml:/x:ro"]' && expect_code 0 dev up
    expect_output 0 "WORD=stored" dev inspect shop-web-1
    expect_output 0 "WORD=stored" dev --project-directory / exec shop-web-1 env
    for keys in status "node ls" "-p other ps" "-p other logs" "why" restart "scale web=2" "app rollback shop -d" "run --rm -T web true"; do
        # shellcheck disable=SC2086 # several words
        expect_code 0 dev $keys </dev/null
    done
    expect "the history" dana "$(dev app history shop --format json | jq -r '.[0].user')"
    expect_match "the audit log" "dana developer" "$(orlop audit --format json | jq -r '.[-1] | .user + " " + .role')"
    compose shop 3 'privileged: true' && expect_output 7 "only an administrator" dev up

    expect_absent "another app's values" hidden dev inspect other-web-1
    for keys in "-p other env set A=1" "-p other stop" "exec other-web-1 true" "-p shop down" "node drain $(orlop node ls -q)" "user ls" \
        "token create --role admin" "token create --role developer --app other" "token create --app shop" \
        "token create --role developer --user bob" "source add other https://127.0.0.1:1/x" \
        "source add shop https://127.0.0.1:1/x --allow-build" "source add shop https://127.0.0.1:1/x --build --base-image busybox" \
        "source sync shop --approve $(printf %040d 1)" "promote shop other --yes" "promote other shop --yes --approve"; do
        # shellcheck disable=SC2086 # several words
        expect_code 7 dev $keys </dev/null
    done
    compose other 2 && expect_output 7 "cannot operate app other" dev up

    expect_code 0 orlop -p shop down
    compose new 1 && expect_output 7 "import" dev up # it may create the app, but not with an imported image
    script=$(token --context dev dashboard)
    script=$(curl -s -H 'Content-Type: application/json' -d "{\"link\": \"${script#*=}\"}" "$api/login" | jq -r .token)
    expect "her session" "developer dana shop,new" "$(curl -s -H "Authorization: Bearer $script" "$api/whoami" | jq -r '[.role, .user, (.apps | join(","))] | join(" ")')"
    expect_code 0 orlop user revoke dana
    expect "her session" 401 "$(status_with "$script")"
    expect_code 0 orlop -p other down
}

# It changes the cluster in every way that an empty request can, so it comes last.
case_table_of_roles() {
    compose shop 1 && expect_code 0 orlop up
    expect_code 0 orlop tenant create acme --isolation any
    PATH=$ORLOP_BUILD/cli:$PATH python3 -B "$test_root/tests/integration/api/roles.py" "${api%/api/*}" >roles.txt || fail "roles.py"
    [ -z "${ORLOP_TEST_RECORD-}" ] || cp roles.txt "$test_root/tests/integration/api"
    diff "$test_root/tests/integration/api/roles.txt" roles.txt || fail "review the difference, then record it with ORLOP_TEST_RECORD=1"
}

run_cases "$@"
