#!/bin/bash
# A rejected release leaves the accepted one whole: with each service's own secret, without the rejected migration, and
# without the services that it added.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
cd "$test_dir" || exit 1
node_start >/dev/null
import busybox
cat >compose.yaml <<'YAML'
x-idle: &idle
  image: busybox
  command: [sleep, 1d]
  stop_signal: SIGKILL
  environment: [V]
  secrets: [password]
  deploy: {update_config: {monitor: 1ms}}
x-doomed: &doomed {healthcheck: {test: "${HEALTH-true}", interval: 200ms, timeout: 5s, retries: 2}}
services:
  db: {<<: *idle, volumes: ["data:/data"]}
  migrate: {image: busybox, command: [sh, -c, "echo $V >>/data/runs; ${MIGRATE-true}"], volumes: ["data:/data"], depends_on: [db]}
  seed: {image: busybox, command: [echo, $V], depends_on: {migrate: {condition: service_completed_successfully}}}
  api: {<<: *idle, depends_on: {seed: {condition: service_completed_successfully}}}
  web: {<<: [*idle, *doomed], depends_on: [api]}
  added: {image: busybox, command: [sh, -c, "echo no such queue; exit 1"], profiles: [added]}
secrets: {password: {environment: PASSWORD}}
volumes: {data: }
YAML

up() { V=$1 PASSWORD=password$1 orlop up "${@:2}"; }
o() { orlop -p "$COMPOSE_PROJECT_NAME" "$@" </dev/null; }
# shellcheck disable=SC2016 # expanded in the container
runs() { o exec -T "$1" sh -c 'echo $V; cat /run/secrets/password' | xargs; }

case_each_service_keeps_its_secret() {
    export COMPOSE_PROJECT_NAME=secrets
    expect_code 0 up 1
    HEALTH=false expect_output 6 "service web of secrets.*health check" up 2
    eventually '^1 password1$' runs api
    expect "the updated database" "2 password2" "$(runs db)"

    expect_code 0 o snapshot create --name s
    expect_code 0 o clone secrets copy --snapshot s
    COMPOSE_PROJECT_NAME=copy
    expect "the clone" "1 password1, 2 password2" "$(runs api), $(runs db)"

    COMPOSE_PROJECT_NAME=secrets
    local db
    db=$(o ps -q db)
    expect_code 0 up 2
    expect "the database's container after the second attempt" "$db" "$(o ps -q db)"
}

case_only_up_runs_a_rejected_migration() {
    export COMPOSE_PROJECT_NAME=migration
    expect_code 0 up 1
    MIGRATE=false expect_output 6 "service migrate of migration.*code 1" up 2
    eventually 'migrate: its update failed' o why migrate
    expect "runs of the migration" "1 2" "$(o exec -T db cat /data/runs | xargs)"

    expect_code 0 o stop
    expect_code 0 o start
    expect "web" "1 password1" "$(runs web)"
    expect "runs of the rejected migration" 1 "$(o exec -T db grep -c 2 /data/runs)"
}

case_added_service_leaves_its_log() {
    export COMPOSE_PROJECT_NAME=added
    expect_code 0 up 1
    COMPOSE_PROFILES=added expect_output 6 "no such queue" up 2
    eventually '^1 password1$' runs api
    eventually 'release that added it was rejected' o why added

    expect_code 0 up 3
    expect_absent "the failed container" added-added o ps -a
}

case_surviving_container_restarts_with_its_files() {
    export COMPOSE_PROJECT_NAME=survivor
    expect_code 0 up 1
    expect_code 0 o exec -T web touch /mark
    for commands in "restart" "stop start"; do
        HEALTH=false expect_code 6 up 2
        eventually '^1$' eval "o ps -q web | wc -l"
        for command in $commands; do expect_code 0 o "$command" web; done
        expect_code 0 o exec -T web test -e /mark
    done
}

case_joined_services_follow_a_shared_secret() {
    export COMPOSE_PROJECT_NAME=shared
    sed 's|^  added:.*|  files: {<<: *idle, volumes: ["files:/data"]}|; s|^volumes:.*|volumes: {data: , files: }|' compose.yaml >shared.yaml
    export COMPOSE_FILE=shared.yaml
    expect_code 0 up 1
    expect_code 0 o snapshot create --name shared
    HEALTH=false expect_code 6 up 2
    expect_code 0 o restore shared db --from shared --yes --allow old-credential:password --allow old-credential:V
    expect "after the restore" "1 password1, 2 password1" "$(runs db), $(runs files)"

    HEALTH=false expect_code 6 up 3
    expect_code 0 up 4 --no-deps api
    expect "after the deployment of one service" "3 password4" "$(runs files)"
}

case_history_compares_with_what_ran() {
    export COMPOSE_PROJECT_NAME=history
    newest_changes() { o app history --format json | jq -r '.[0].changes'; }
    expect_code 0 up 1
    HEALTH=false expect_code 6 up 1
    expect_code 0 o scale api=2
    expect "the changes" api=2 "$(newest_changes)"

    HEALTH=false expect_code 6 up 2
    expect_code 0 o app rollback --all
    expect_match "the rollback of what had joined" "^rollback: db changed, migrate changed" "$(newest_changes)"
}

case_start_runs_a_migration_that_the_rejected_release_removed() {
    export COMPOSE_PROJECT_NAME=removed
    expect_code 0 up 1
    sed '/^  seed:/d; s/{seed: /{migrate: /' compose.yaml >removed.yaml
    COMPOSE_FILE=removed.yaml HEALTH=false expect_code 6 up 1
    expect_code 0 o stop
    expect_code 0 o start
    expect "web" "1 password1" "$(runs web)"
}

case_up_waits_for_a_migration_that_is_retried() {
    export COMPOSE_PROJECT_NAME=retried
    sed 's/^  migrate: {/&restart: on-failure, /' compose.yaml >retried.yaml
    export COMPOSE_FILE=retried.yaml
    expect_code 0 up 1
    # shellcheck disable=SC2016 # expanded in the container
    MIGRATE='[ $(grep -c 2 /data/runs) -gt 5 ]' expect_code 0 up 2
}

case_renamed_database_keeps_its_old_name_after_a_rejection() {
    export COMPOSE_PROJECT_NAME=renamed
    expect_code 0 up 1
    sed 's/\bdb\b/postgres/' compose.yaml >renamed.yaml
    COMPOSE_FILE=renamed.yaml HEALTH=false expect_code 6 up 1 --remove-orphans
    eventually Address o exec -T web sh -c 'nslookup -type=a db. | tail -n +3'
    expect "the databases" postgres "$(o ps --format '{{.Service}}' | grep -E 'db|postgres')"
}
run_cases "$@"
