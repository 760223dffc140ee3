#!/bin/bash
# Each request of a command fails in turn, as it does if an outage outlasts the client's retries and then ends.
# The command may fail, but must not treat the error as "does not exist" and then do or report something else.
. "$(dirname "$0")/../../lib/node.sh"
node_start
import busybox
cd "$test_dir" || exit 1
cat >compose.yaml <<'YAML'
x-idle: &idle {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}}
services:
  db: {<<: *idle, secrets: [shared], volumes: ["data:/data"], environment: {V: "${V-1}"}}
  web:
    <<: *idle
    command: [sh, -c, "! test -e /files/revoked-$$(cat /run/secrets/shared) && exec sleep 1d"]
    healthcheck: {test: [CMD, pidof, sleep], interval: 50ms, start_period: 10m}
    secrets: [shared]
    volumes: ["files:/files"]
secrets: {shared: {environment: SHARED}}
volumes: {data: , files: }
YAML
export SHARED=new

# PREPARE CHECK ARGUMENT...: they see the round $n, and CHECK the exit $code. The last round has no failure, and must exit with $wanted.
fail_each_request() {
    local n
    for ((n = 1; ; n++)); do
        $1
        result=$("$test_root/tests/lib/fail_request.py" $n "$ORLOP_BUILD/cli/orlop" "${@:3}" 2>&1 </dev/null)
        code=$?
        ((code < 128)) && $2 || fail "$2: '${*:3}' exited with $code after request $n failed: $result"
        [[ $result = *"injected: "* ]] || break
    done
    ((n > 1)) || fail "no request of '${*:3}' was intercepted: $result"
    expect "'${*:3}' without a failure: $result" "${wanted-0}" "$code"
}
deploy() { expect_code 0 orlop up; }
has_failed() { ((code)); }
keeps_container() { [ "$(orlop ps -q db)" = "$container" ]; }

case_down_keeps_orphans() {
    export COMPOSE_PROJECT_NAME=orphans
    deploy
    container=$(orlop ps -q db)
    echo 'services: {web: {image: busybox}}' >web.yaml
    fail_each_request deploy keeps_container compose -f web.yaml down -v
}

case_no_recreate_keeps_containers() {
    export COMPOSE_PROJECT_NAME=kept
    deploy
    container=$(orlop ps -q db)
    V=2 fail_each_request : keeps_container up --no-recreate
}

# The app "db" has the name of a service.
case_rollback_selects_the_service() {
    export COMPOSE_PROJECT_NAME=named
    deploy
    expect_code 0 orlop -p db up
    V=2 expect_code 0 orlop -p db up
    V=2 deploy
    container=$(orlop -p db ps -q db)
    fail_each_request deploy_next_version keeps_other_app app rollback db --all
}
deploy_next_version() { V=$((n + 2)) deploy; }
keeps_other_app() { [ "$(orlop -p db ps -q db)" = "$container" ]; }

case_exit_code_is_that_of_the_service() {
    export COMPOSE_PROJECT_NAME=attached
    cat >exit.yaml <<'YAML'
services:
  test: {image: busybox, command: [sh, -c, "trap 'exit 3' TERM; sleep 1d & wait"], healthcheck: {test: [CMD, pidof, sleep], interval: 50ms, start_period: 10m}}
  brief: {image: busybox, command: ["true"], depends_on: {test: {condition: service_healthy}}}
YAML
    wanted=3 fail_each_request remove_app has_failed -f exit.yaml up --exit-code-from test
}
remove_app() { expect_code 0 orlop down; }

# web cannot run with the old secret, so none of these commands may succeed.
revoke_old_secret() {
    export COMPOSE_PROJECT_NAME=$1
    SHARED=old deploy
    expect_code 0 orlop snapshot create --name "$1"
    deploy
    expect_code 0 orlop exec -T web touch /files/revoked-old </dev/null
}
case_repeated_up_waits_for_shared_secret() {
    revoke_old_secret repeated
    SHARED=old expect_code 6 orlop up db --allow old-credential:shared
    SHARED=old wanted=6 fail_each_request : has_failed up db --allow old-credential:shared
}
case_restore_waits_for_shared_secret() {
    revoke_old_secret restored
    wanted=6 fail_each_request finish_restore has_failed restore restored db --from restored --yes --allow old-credential:shared
}
finish_restore() { wait_until 120 accept_and_deploy || fail "the restore does not end"; }
accept_and_deploy() { orlop restore restored --accept; orlop up; } >/dev/null 2>&1

case_stop_waits_for_a_one_off() {
    export COMPOSE_PROJECT_NAME=slow COMPOSE_FILE=slow.yaml
    echo 'services: {slow: {image: busybox, command: [sleep, 2d], stop_signal: SIGCONT, stop_grace_period: 500ms}}' >slow.yaml
    fail_each_request start_one_off has_failed_or_stopped stop one-off
}
start_one_off() { orlop rm -sf one-off >/dev/null 2>&1 </dev/null; expect_code 0 orlop run -d --name one-off slow; }
has_failed_or_stopped() { has_failed || ! pgrep -xf 'sleep 2d' | grep -qxFf <(node_processes); }

# The other two cases have many slow rounds.
[ $# != 0 ] || [ -n "${ORLOP_FULL-}" ] || set -- down_keeps_orphans no_recreate_keeps_containers rollback_selects_the_service \
    repeated_up_waits_for_shared_secret stop_waits_for_a_one_off
run_cases "$@"
