#!/bin/bash
# Variables and credentials belong to one app, not to the next one with its name. A developer's values have the developer's limits.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
export ORLOP_CONFIG_DIR=$test_dir/config
mkdir "$test_dir"/{first,second} && cd "$test_dir" || exit 1
node_start >/dev/null
expect_code 0 orlop init --address 127.0.0.1
import busybox

# context NAME TOKEN-OPTION...
context() { expect_code 0 orlop context create "$1" --host 127.0.0.1 --token "$(orlop token create --user "$1" "${@:2}" 2>/dev/null)"; }
# compose DIRECTORY [KEYS-OF-WEB [TOP-LEVEL]]
compose() {
    echo "{services: {web: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}},
        environment: {KEY: '\${KEY:-none}'}, ${2-}}}, ${3-}}" >"$1/compose.yaml"
}
up() { orlop -p "$1" -f "$2/compose.yaml" up "${@:3}"; } # APP DIRECTORY [OPTION...]
# shellcheck disable=SC2016 # for the container's shell
key_of() { orlop -p "$1" exec -T web sh -c 'echo "$KEY"' </dev/null; }

case_another_project_needs_consent() {
    compose first && compose second
    expect_code 0 orlop -p api env set KEY=secret
    expect_code 0 up api first
    context ci --app api
    expect_code 0 orlop -p api down -v

    expect_code 0 orlop backup state --unencrypted saved
    expect_code 0 orlop restore --force saved
    expect_output 1 "other-project: an earlier app api .* would get its 1 stored variable, 1 credential" up api second
    expect_code 0 up api first
    expect_code 0 orlop -p api down
    expect_code 0 up api second --allow other-project:api
    expect "the adopted variable" secret "$(key_of api)"
}

case_rm_removes_everything() {
    compose first "volumes: ['old:/old', 'data:/data']" "volumes: {old: , data: }"
    expect_code 0 up api first
    compose first "volumes: ['data:/data']" "volumes: {data: }"
    expect_code 0 up api first
    expect_code 0 orlop snapshot create api
    expect_code 0 orlop -p api env set --previews KEY=test
    expect_code 0 orlop -p other env set KEY=kept
    context both --role developer --app api --app other
    context one --role developer --app api

    expect_output 2 "names the app other" orlop -p other app rm api
    for name in ci both; do expect_code 7 orlop --context $name app rm api; done
    expect_output 0 "deletes the 2 stored variables, 3 credentials, 1 snapshot of api" orlop app rm api
    expect_absent "what is left" api eval 'orlop app ls; orlop volume ls; orlop snapshot ls; orlop env ls; orlop user ls'
    expect_code 5 orlop app rm api

    expect_code 0 up api second
    expect "the new app's variable" none "$(key_of api)"
    for name in ci one both; do expect_code 7 orlop --context $name -p api exec -T web true </dev/null; done
    expect_code 0 orlop --context both -p other env set KEY=changed
    expect_code 0 orlop app rm other
    expect_code 0 orlop app rm api
}

case_rm_of_a_tenants_app() {
    expect_code 0 orlop tenant create acme --isolation any
    context acme --tenant acme
    expect_code 0 orlop -p site env set KEY=admin
    expect_code 0 orlop --context acme -p site env set KEY=tenant
    expect_code 0 orlop --context acme app rm site
    expect_absent "the tenant's variables" KEY orlop --context acme -p site env ls
    expect_output 0 KEY orlop -p site env ls
}

case_a_developers_value_has_the_developers_limits() {
    mkdir files private
    compose first "volumes: ['\${DIRECTORY:-$test_dir/files}:/files:ro']"
    expect_code 0 up shop first
    context dana --role developer --app shop
    expect_code 0 orlop --context dana -p shop env set KEY=harmless
    expect_code 0 up shop first

    expect_code 0 orlop --context dana -p shop env set DIRECTORY="$test_dir/private"
    expect_output 1 "wider-access: web gets .*/private.*, and a developer has set DIRECTORY" up shop first
    expect_code 0 up shop first --allow wider-access:web

    compose first "volumes: ['\$DIRECTORY:/files:ro'], cap_add: [NET_ADMIN]"
    expect_code 0 up shop first
}

run_cases "$@"
