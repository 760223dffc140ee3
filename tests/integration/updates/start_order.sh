#!/bin/bash
# Whatever became of its last release, an app starts again in the order of depends_on.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
exec </dev/null
mkdir "$test_dir/shop" && cd "$test_dir/shop" || exit 1
node_start >/dev/null
backup_local "$test_dir/repository"
import busybox

completed='{condition: service_completed_successfully}'
declare -A needs=([direct]="db: {condition: service_healthy}" [updated]="schema: $completed" [reverted]="schema: $completed"
    [failed]="seed: $completed" [hanging]="schema: $completed" [unchanged]="schema: $completed")
apps=("${!needs[@]}")
# The database fails its first health checks after each start. `web` records whether it was ready.
release() { # APP [OPTION...], with commands in MIGRATE and WEB
    orlop -p "$1" -f - up "${@:2}" <<YAML
x-base: &base {image: busybox, stop_signal: SIGKILL}
services:
  db:
    <<: *base
    command: [httpd, -f, -h, /dev/shm]
    healthcheck: {test: "cd /dev/shm; echo >>checks; sed -n 10= checks | grep . && touch ready", interval: 100ms, retries: 1000}
  schema: {<<: *base, command: [sh, -c, "${MIGRATE-true}"], depends_on: {db: {condition: service_healthy}}}
  seed: {<<: *base, command: [echo, "${MIGRATE-}"], depends_on: {schema: $completed}}
  web:
    <<: *base
    command: [sh, -c, "${WEB-true} || exit; timeout 10 wget -qO- db/ready && r=ready; echo \$\${r-early} >/dev/shm/db; exec sleep inf"]
    depends_on: {${needs[$1]}}
    deploy: {update_config: {monitor: ${MONITOR-1ms}, failure_action: rollback}, rollback_config: {monitor: 1ms}}
YAML
}
for app in "${apps[@]}"; do expect_code 0 release "$app"; done
WEB=: expect_code 0 release direct
WEB=: expect_code 0 release updated
MIGRATE=: WEB=false MONITOR=1m expect_code 6 release reverted
MIGRATE=false WEB=: expect_code 6 release failed
MIGRATE=false expect_code 6 release unchanged
MIGRATE='sleep inf' WEB=: expect_code 0 release hanging --detach

started_in_order() { # APP...
    for app; do
        eventually '^(ready|early)$' orlop -p "$app" exec -T web cat /dev/shm/db
        expect "what the web service of '$app' saw" ready "$(orlop -p "$app" exec -T web sh -c 'cat /dev/shm/db; rm /dev/shm/db')"
    done
}
on_all() { for app in "${apps[@]}"; do expect_code 0 orlop -p "$app" "$@"; done; }
started_in_order "${apps[@]}"

case_start() {
    on_all stop
    on_all start --detach
    started_in_order "${apps[@]}"
}

case_restart() {
    on_all restart --detach
    started_in_order "${apps[@]}"
}

case_up_after_stop() {
    expect_code 0 orlop -p updated stop
    WEB=: expect_code 0 release updated
    started_in_order updated
}

case_broken_dependency_blocks_no_restart() {
    expect_code 0 orlop -p direct pause db
    expect_code 0 orlop -p direct restart web
    expect_code 0 orlop -p direct stop web
    expect_code 0 orlop -p direct start --detach web
    eventually '^runs$' orlop -p direct exec -T web echo runs
    expect_code 0 orlop -p direct unpause db
}

case_cluster_restore() {
    expect_code 0 orlop backup setup --schedule "$never" "${repository[@]}"
    expect_code 0 orlop backup run
    node_stop
    rm -rf "$ORLOP_STATE_DIR" "$ORLOP_RUN_DIR"
    node_start >/dev/null
    expect_code 0 orlop restore --cluster "${repository[@]}" --yes
    started_in_order "${apps[@]}"
    expect_output 0 task.healthy orlop events --since 1h --until 0s
    expect_absent "the events" "no longer has the container" orlop events --since 1h --until 0s
}

run_cases "$@"
