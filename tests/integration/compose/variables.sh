#!/bin/bash
# Variables that the cluster stores: `orlop env`, their use by `up`, `run` and the HTTP API, who can read them, and backups.
# shellcheck disable=SC2016 # values must arrive as they are
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
unset HTTP_PROXY HTTPS_PROXY ALL_PROXY http_proxy https_proxy all_proxy
export ORLOP_CONFIG_DIR=$test_dir/config ORLOP_HTTP=7380
node_start >/dev/null
expect_code 0 orlop init --address 127.0.0.1
import busybox

# project APP KEYS-OF-WEB [TOP-LEVEL]
project() {
    mkdir -p "$test_dir/$1" && cd "$test_dir/$1" || fail "mkdir"
    cat >compose.yaml <<YAML
name: $1
services:
  web: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}, $2}
${3-}
YAML
}
hex() { od -An -v -tx1 | xargs; }
# has_value APP NAME VALUE
has_value() { expect "$2" "$(printf %s "$3" | hex)" "$(orlop -p "$1" exec -T web sh -c "printf %s \"\$$2\"" </dev/null | hex)"; }
# post TOKEN METHOD JSON
post() { curl -s -H "Authorization: Bearer $1" -H 'Content-Type: application/json' -d "$3" "http://127.0.0.1:$ORLOP_HTTP/api/v1/$2"; }
token() { orlop token create --api "$@" 2>/dev/null || fail "token create $*"; }

case_values_arrive_unchanged_and_stay_secret() {
    local odd=$'hunter2 "a" \'b\' $c ${d} $$ \\n # é€😀\r\n\tline\x01\n\n' command
    project shop 'env_file: [.env, web.env], environment: {COPY: "${ODD:?}"}, secrets: [key, from_variable]' \
        'secrets: {key: {file: ./keys/key.bin}, from_variable: {environment: ODD}}'
    expect_output 3 "ODD is missing" orlop up
    printf %s "$odd" | orlop env set ODD || fail "env set"
    printf 'hunter2\0\377\n' | orlop env set --path ./keys/key.bin || fail "env set --path"
    echo "IN_FILE='hunter2 \$x'" | orlop env set --path web.env || fail "env set --path"
    printf 'WIDE="hunter2 é" # note\r\nREF=${WIDE}!\r\nCOMPOSE_FILE=x\r\n' | iconv -f UTF-8 -t UTF-16 >"$test_dir/wide.env"
    expect_output 0 "COMPOSE_FILE is not stored" orlop env import "$test_dir/wide.env"
    expect "the list" "ODD REF WIDE keys/key.bin web.env" "$(orlop env ls -q -p shop | xargs)"

    expect_code 0 orlop up
    has_value shop ODD "$odd"
    has_value shop COPY "$odd"
    has_value shop REF "hunter2 é!"
    has_value shop IN_FILE 'hunter2 $x'
    expect "the file" "$(printf 'hunter2\0\377\n' | hex)" "$(orlop exec -T web cat /run/secrets/key </dev/null | hex)"
    expect "the secret" "$(printf %s "$odd" | hex)" "$(orlop exec -T web cat /run/secrets/from_variable </dev/null | hex)"
    expect_output 0 '^REF=hunter2' orlop run --rm -T web env </dev/null
    expect_output 0 'REF: "hunter2' orlop config --stored-variables
    expect_output 3 "ODD is missing" orlop config

    expect_code 0 orlop env set REF=hunter2-new
    has_value shop REF "hunter2 é!"
    expect_code 0 orlop up
    has_value shop REF hunter2-new
    for command in "env ls --format json" "audit --format json" "app history shop --format json" "app diff shop" "events --since 1h --until 0s"; do
        # shellcheck disable=SC2086
        expect_absent "$command" hunter2 orlop $command
    done
    expect_output 0 "variable-change.*app=shop.*name=ODD" orlop audit
    expect_empty "unencrypted values" files_containing hunter2 "$ORLOP_STATE_DIR/raft" "$ORLOP_RUN_DIR/logs"
    expect_code 0 orlop down -v
    expect "the variables outlive the app" 5 "$(orlop env ls -q -p shop | wc -l)"
}

case_bad_input_changes_nothing() {
    cd "$test_dir" || exit 1
    expect_code 0 orlop -p bad env set A=1
    printf 'B=1\nC=caf\351\n' >latin1.env
    expect_output 3 "save the file as UTF-8" orlop -p bad env import latin1.env
    echo 'B=pass$word' >dollar.env
    expect_output 3 "single quotes" orlop -p bad env import dollar.env
    expect_output 2 "empty" orlop -p bad env set B </dev/null
    expect_output 2 "only one value" orlop -p bad env set B C </dev/null
    expect_output 2 "no Git source" orlop -p bad env set B=1 --deploy
    expect_output 5 "no variable B" orlop -p bad env rm A B
    expect_output 2 "name the app" orlop env set B=1
    expect "the list" A "$(orlop env ls -q -p bad)"
    expect_code 0 orlop -p bad env rm --all
    expect_empty "the list" orlop env ls -q -p bad
}

case_roles_and_the_http_api() {
    local deployer viewer tenant
    project team 'environment: {A: "${A:?}"}'
    expect_code 0 orlop env set A=first
    expect_code 0 orlop up
    deployer=$(token --app team --user ci) viewer=$(token --role viewer)
    expect_code 0 orlop env set A=second
    expect_match "deploy" '"changed": ?true' "$(post "$deployer" deploy "$(jq -n --rawfile text compose.yaml '{files: {"compose.yaml": $text}}')")"
    eventually '^A=second' orlop exec -T web env </dev/null
    expect_match "another app" "is for app team" "$(post "$deployer" variable-values '{"app": "shop"}')"
    expect_match "a change" "cannot do this" "$(post "$deployer" variable-change '{"app": "team", "all": true}')"
    expect "its list" team "$(post "$deployer" variable-list '{}' | jq -r '[.variables[].app] | unique | join(" ")')"
    expect_match "a viewer" "needs admin" "$(post "$viewer" variable-values '{"app": "team"}')"

    expect_code 0 orlop tenant create acme
    tenant=$(token --role admin --tenant acme)
    expect_code 0 orlop --tenant acme -p team env set OWN=acme
    expect "a tenant's values" "team OWN" "$(post "$tenant" variable-values '{"app": "team"}' | jq -r '[.app, .variables[].name] | join(" ")')"
    expect "a tenant's list" OWN "$(post "$tenant" variable-list '{}' | jq -r '.variables[].name')"
    expect_absent "the cluster's list" OWN orlop env ls
    expect_output 0 "acme +team +OWN" orlop env ls --all-tenants

    echo "-- import"
    upload() { post "$1" variable-import "$(printf %b "$2" | basenc --base16 -w0 | jq -R '{app: "uploaded", file: .}')"; }
    expect "the response" '[["A","B"],1]' "$(upload "$tenant" 'A=1\nB="$A 2"\nCOMPOSE_FILE=x\n' | jq -c '[.names, (.warnings | length)]')"
    expect "UTF-16" '["A"]' "$(upload "$tenant" '\xff\xfeA\x00=\x001\x00' | jq -c .names)"
    expect_match "Latin-1" "line 2: .*save the file as UTF-8" "$(upload "$tenant" 'A=2\nC=\xe9\n')"
    expect_match "an encrypted file" "cannot be decrypted" \
        "$(upload "$tenant" 'A=ENC[AES256_GCM,data:x]\nsops_mac=ENC[AES256_GCM,data:x]\nsops_version=3.9.0\n')"
    expect_match "a deploy token" "needs admin" "$(upload "$deployer" 'A=3\n')"
    expect "the values" "1,1 2" "$(post "$tenant" variable-values '{"app": "uploaded"}' | jq -r '[.variables[].value] | join(",")')"
    expect_code 0 orlop down
}

case_backup_and_unreachable_cluster() {
    project saved 'environment: {A: "${A:?}"}'
    expect_code 0 orlop env set A=saved
    expect_code 0 orlop backup state --unencrypted "$test_dir/state.backup"
    expect_code 0 orlop env set A=later
    expect_code 0 orlop restore --cluster --from "$test_dir/state.backup" --yes --force
    eventually 'A: saved' orlop config --stored-variables
    node_stop >/dev/null
    expect_output 4 "not running" orlop up
}

run_cases "$@"
