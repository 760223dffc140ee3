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

case_new_password_after_a_rollback() {
    repository back
    expect_code 0 orlop -p back env set PASSWORD=old-1
    compose 'environment: [FLAG, PASSWORD], hostname: good' && push good && add_approved back
    expect_code 0 orlop source sync back --wait
    expect_code 0 orlop -p back env set FLAG=on
    compose 'environment: [FLAG, PASSWORD], hostname: bad' && push bad
    expect_code 0 orlop source sync back --wait
    expect_code 0 orlop app rollback back

    expect_output 0 "orlop promote back back$" orlop -p back env set PASSWORD=new-2
    expect_code 0 orlop promote back back --yes
    expect_output 0 '^good on new-2$' orlop -p back exec -T web sh -c 'echo $(hostname) $FLAG $PASSWORD' </dev/null

    expect_code 0 orlop -p back env rm FLAG
    compose 'environment: [FLAG, PASSWORD], hostname: worse' && push worse
    expect_code 0 orlop source sync back --wait
    expect_code 0 orlop app rollback back
    expect_output 0 '^good new-2$' orlop -p back exec -T web sh -c 'echo $(hostname) $FLAG $PASSWORD' </dev/null
    expect_code 0 orlop -p back down
}

case_passed_variable_is_removed() {
    repository passed
    compose 'environment: [DEBUG]' && push first
    DEBUG=shell expect_code 0 orlop -p passed up
    expect_output 3 "web would lose its variable DEBUG" add passed
    expect_code 0 orlop -p passed env set DEBUG=1
    expect_code 0 orlop source sync passed --approve "$commit" --wait
    eventually '^1$' variable passed-web-1 DEBUG

    expect_code 0 orlop -p passed env rm DEBUG --deploy
    push "a later commit"
    expect_code 0 orlop source sync passed --wait
    expect_absent "the environment" '^DEBUG' orlop -p passed exec -T web env </dev/null
    expect_code 0 orlop -p passed down
}

case_only_secret_words_are_redacted() {
    repository words
    expect_code 0 orlop -p words env set NODE_ENV=production DB_HOST=redis DEBUG=true PASSWORD=swordfish
    compose 'env_file: production.env' && push "a missing file"
    expect_output 3 "--path production.env" add words
    compose '' '  redis: {image: busybox, read_only: maybe, environment: [DB_HOST, DEBUG]}' && push "an invalid value"
    expect_output 3 "services.redis.read_only.*true or false" orlop source sync words

    compose 'stop_grace_period: "${PASSWORD}"' && push "an error that quotes the password"
    expect_output 3 'stop_grace_period.*\*\*\*' orlop source sync words
    expect_empty "the error" grep swordfish <<<"$out"
    expect_absent "the log and the list" swordfish eval 'orlop source logs words && orlop source ls --format json'
    expect_code 0 orlop source rm words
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
