#!/bin/bash
# A source with stored variables: a .env and a secret that Git lacks, a change without a commit, and no value in what it reports.
# shellcheck disable=SC2016 # Compose interpolates these
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/gitea.sh
. "$test_root/tests/lib/gitea.sh"
test_cleanup() { gitea_stop; }
gitea_start 127.0.0.1
node_start >/dev/null
import busybox

# compose KEYS-OF-WEB [TOP-LEVEL]
compose() {
    cat >compose.yaml <<YAML
services:
  web: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}, $1}
${2-}
YAML
}
add() { orlop source add "$1" "$url" --token "$test_dir/token" --every 1h "${@:2}"; }

case_variables_stand_in_for_ignored_files() {
    repository shop
    compose 'env_file: .env, secrets: [key], stop_grace_period: "${GRACE:-1s}"' 'secrets: {key: {file: key.txt}}'
    printf '.env\nkey.txt\n' >.gitignore && echo 'A="one" # note' >.env && push first
    printf hunter2-key | orlop -p shop env set --path key.txt || fail "env set"
    expect_output 3 "--approve $commit" add shop --env-file .env
    expect_code 0 orlop source sync shop --approve "$commit"
    eventually '^one$' variable shop-web-1 A
    expect_output 0 hunter2-key orlop -p shop exec web cat /run/secrets/key

    expect_output 0 "source sync shop --redeploy" orlop -p shop env set A=two
    eventually "variables have changed" orlop source ls
    expect_output 0 "written as revision" orlop -p shop env set B=two --deploy
    eventually '^two$' variable shop-web-1 A
    expect_absent "the state" "variables have changed" orlop source ls

    echo A=three >.env
    expect_output 1 "already has a source" add shop --env-file .env
    expect_absent "a refused source" "variables have changed" orlop source ls
    expect_output 0 "written as revision" add shop --env-file .env --replace
    eventually '^three$' variable shop-web-1 A
    expect_output 0 "no new commit" add shop --env-file .env --replace

    expect_output 3 'rejected.*\*\*\*' orlop -p shop env set GRACE=hunter2-is-no-duration --deploy
    expect_absent "the log" hunter2 orlop source logs shop
    expect_absent "the list" hunter2 orlop source ls --format json
    expect_output 8 "was not deployed" orlop status
    expect_empty "the problem" grep hunter2 <<<"$out"
    expect_empty "the node's logs" files_containing hunter2 "$ORLOP_RUN_DIR/logs"
    expect_code 0 orlop -p shop env rm GRACE --deploy
    expect_code 0 orlop -p shop down
}

case_worker_is_invisible() {
    repository paths
    compose 'volumes: ["${HOME}/shop:/data"]' && push home
    expect_output 3 'HOME is not set; store it with .orlop env set' add paths
    compose 'volumes: ["~/shop:/data"]' && push tilde
    expect_output 3 rejected orlop source sync paths
    expect_absent "the worker's home" /tmp orlop source logs paths
    mkdir conf && echo setting >conf/file
    compose 'volumes: ["${PWD}/conf:/conf:ro"], environment: {HERE: "${PWD}"}' && push pwd
    expect_code 0 orlop source sync paths --approve "$commit"
    eventually setting orlop -p paths exec web cat /conf/file
    expect_absent "the worker's directory" /checkout orlop -p paths inspect paths-web-1
    expect_code 0 orlop -p paths down
}

run_cases "$@"
