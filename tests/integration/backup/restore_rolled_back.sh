#!/bin/bash
# After `rollback --all`, the old migration rejects the newer schema, and the app runs anyway. So must every copy of that state.
# A restored cluster refuses a rollback to an image that the backup lacks.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
exec </dev/null
mkdir "$test_dir/shop" && cd "$test_dir/shop" || exit 1
export ORLOP_HTTP=7380
node_start >/dev/null
backup_local "$test_dir/repository"
import busybox
release() { # SCHEMA [MIGRATION]
    cat >compose.yaml <<YAML
x-base: &base {image: busybox, stop_signal: SIGKILL, volumes: ["data:/data"], environment: {SCHEMA: $1}}
services:
  migrate: {<<: *base, command: [sh, -c, "${2-test ! -e /data/$(($1 + 1)) && touch /data/$1}"]}
  web:
    <<: *base
    command: [sleep, inf]
    depends_on: {migrate: {condition: service_completed_successfully}}
    deploy: {update_config: {monitor: 1ms}}
volumes: {data: {}}
YAML
    orlop up
}
serves() { eventually '^1: 1 2$' orlop -p "$1" exec -T web sh -c 'echo $SCHEMA: $(ls /data)'; }
expect_code 0 release 1
expect_code 0 release 2
expect_code 0 orlop app rollback shop --all
expect_code 0 orlop backup setup --schedule "$never" "${repository[@]}"
expect_code 0 orlop backup run

case_why() {
    expect_output 0 "counts as completed" orlop why migrate
}

case_verify() {
    expect_output 0 "migrate: not tested" orlop backup verify shop
}

case_restore_finishes() {
    expect_code 0 orlop restore shop --from latest --yes
    serves shop
    is_finished() { ! orlop why | grep -q -e --undo; }
    wait_until 60 is_finished || fail "the restore does not finish: $(orlop why)"
}

case_clone_after_a_failed_release() {
    expect_code 6 release 3 false
    expect_code 0 orlop clone shop copy
    serves copy
    expect_code 0 orlop -p copy down -v
}

restore_on_empty_node() {
    node_stop
    rm -rf "$ORLOP_STATE_DIR" "$ORLOP_RUN_DIR"
    node_start >/dev/null
    expect_code 0 orlop restore --cluster "${repository[@]}" --yes
}

case_new_cluster() {
    restore_on_empty_node
    serves shop
    expect_code 6 release 3 false # the failure of a new migration still counts
}

case_rollback_needs_the_image() {
    local version
    for version in 1 2; do
        expect_code 0 orlop -p shop commit -c "ENV VERSION=$version" web gone-web
        expect_code 0 orlop -p gone -f - up <<<'services: {web: {image: gone-web, pull_policy: never, command: [sleep, inf],
            stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}}}'
    done
    expect_code 0 orlop app rollback gone --dry-run
    expect_code 0 orlop -p shop down -v
    expect_code 0 orlop backup setup --schedule "$never" "${repository[@]}"
    expect_code 0 orlop backup run
    restore_on_empty_node
    expect_output 5 "earlier image of web" orlop app rollback gone --dry-run
    expect_output 5 "nothing was changed" orlop app rollback gone
    expect_output 22 "earlier image of web" curl -sS --fail-with-body -H "Authorization: Bearer $(orlop token create --api --role admin 2>/dev/null)" \
        -H 'Content-Type: application/json' -d '{"app": "gone"}' "http://127.0.0.1:$ORLOP_HTTP/api/v1/rollback"
    expect_absent "the history" rollback orlop app history gone
}

run_cases "$@"
