#!/bin/bash
# What a rollback keeps and announces, how it is recorded, and who may request it.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
export ORLOP_HTTP=7380
cd "$test_dir" || exit 1
node_start >/dev/null
import busybox
# Each release has its own image of the database, from db:1 to db:4.
expect_code 0 orlop -p base -f - up <<<'services: {db: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL}}'
for version in 1 2 3 4; do
    expect_code 0 orlop -p base exec -T db touch /version$version </dev/null
    expect_code 0 orlop -p base commit db db:$version
done
expect_code 0 orlop -p base down

# The `build` section makes web the app's own code.
cat >shop.template <<'YAML'
x-idle: &idle
  image: busybox
  command: [sleep, "@CODE@d"]
  stop_signal: SIGKILL
  secrets: [{source: "${SECRET-password}", target: password}]
  configs: [settings]
  deploy: {update_config: {monitor: "${MONITOR-1ms}"}}
services:
  db: {<<: *idle, image: "db:@CODE@", volumes: ["${DATA-pg15}:/data"]}
  web: {<<: *idle, build: ., depends_on: [db], environment: [PASSWORD, OBSOLETE], volumes: ["uploads:/uploads"]}
secrets: {password: {environment: PASSWORD}, renamed: {environment: PASSWORD}}
configs: {settings: {content: "@CODE@"}}
volumes: {pg15: , pg17: , uploads: {name: "$COMPOSE_PROJECT_NAME-${UPLOADS-a}"}}
YAML
export PASSWORD=sesame1

# deploy CODE [OPTION...]: CODE becomes a literal of the Compose file, because a rollback keeps the values of variables.
deploy() {
    sed "s/@CODE@/$1/g" "${TEMPLATE-shop}.template" >compose.yaml
    expect_code 0 orlop up --no-build "${@:2}"
}
o() { orlop -p "$COMPOSE_PROJECT_NAME" "$@" </dev/null; }
inside() { o exec -T "$1" sh -c "$2"; }
code_of() { inside "$1" 'tr -dc 0-9 </proc/1/cmdline'; }
# post TOKEN METHOD JSON: prints the response, and then its status
post() { curl -s --noproxy '*' -w '\n%{http_code}\n' -H "Authorization: Bearer $1" -H 'Content-Type: application/json' -d "$3" "http://127.0.0.1:$ORLOP_HTTP/api/v1/$2"; }

case_only_named_services_move_to_other_volumes() {
    export COMPOSE_PROJECT_NAME=volumes
    deploy 1
    DATA=pg17 UPLOADS=b deploy 2 --allow data-loss
    expect_code 0 inside db 'touch /data/new'
    expect_code 0 inside web 'touch /uploads/new'
    local db
    db=$(o ps -q db)

    expect_output 0 "db is not rolled back, because it has moved to other volumes" o app rollback --dry-run
    expect_output 0 "web keeps its volumes" o app rollback
    expect "the database's container" "$db" "$(o ps -q db)"
    expect "web's code, config and files" "1 1new" "$(code_of web) $(inside web 'cat /settings; ls /uploads')"
    expect_output 5 "no earlier revision" o app rollback
    expect_output 0 "already matches" o app rollback --to 1

    expect_output 0 "db leaves its data behind in volume volumes_pg17" o app rollback db --to 1
    expect_empty "the old volume" inside db 'ls /data'
    expect "web's files" new "$(inside web 'ls /uploads')"
}

case_shared_volume_moves_only_if_all_users_are_named() {
    export COMPOSE_PROJECT_NAME=shared
    DATA=uploads deploy 1
    DATA=uploads UPLOADS=b deploy 1 --allow data-loss
    expect_output 5 "nothing to roll back" o app rollback
    expect_match "the refusal" "would also move db" "$(o app rollback web 2>&1)"
    expect_output 0 "revision 3 restores revision 1" o app rollback web db
}

case_secrets_and_variables_are_named_first() {
    export COMPOSE_PROJECT_NAME=warned
    deploy 1
    PASSWORD=sesame2 SECRET=renamed deploy 1
    expect_output 5 "revision 1 has the same code" o app rollback --code-only
    for option in --dry-run --detach; do
        expect_code 0 o app rollback --all $option
        expect_match "the warnings" "secret password gets an earlier value.*web gets an earlier value of variable PASSWORD.* revision 1" "${out//$'\n'/ }"
        expect_absent "values" sesame echo "$out"
    done
}

case_named_service_takes_its_shared_secret() {
    export COMPOSE_PROJECT_NAME=sharers
    deploy 1
    PASSWORD=sesame2 deploy 1
    expect_output 0 "db is replaced too" o --dry-run app rollback web --all
}

case_target_is_a_release() {
    export COMPOSE_PROJECT_NAME=target
    deploy 1
    deploy 2
    PASSWORD=sesame2
    deploy 2
    expect_output 5 "same code; add --to 1 " o app rollback --code-only

    deploy 3
    echo 'services: {console: {image: busybox, profiles: [tools]}}' >console.yaml
    expect_code 0 orlop -f compose.yaml -f console.yaml run --rm -T console true </dev/null
    expect_output 0 "Rolled back to revision 3" o app rollback --dry-run
    expect_output 0 "code of revision 3" o app rollback --dry-run --code-only
}

case_target_has_started() {
    export COMPOSE_PROJECT_NAME=started COMPOSE_FILE=started.yaml
    echo 'services: {web: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, devices: ["${DEVICE}:/dev/x"]}}' >started.yaml
    DEVICE=/dev/null expect_code 0 orlop up
    expect_code 0 o kill
    DEVICE=/dev/missing expect_output 6 "rejected" orlop up
    DEVICE=/dev/absent expect_code 6 orlop up
    expect_output 0 "Rolled back to revision 1" o app rollback --dry-run --allow wider-access:web
    unset COMPOSE_FILE
}

case_code_only() {
    export COMPOSE_PROJECT_NAME=code
    deploy 1
    OBSOLETE=needed deploy 2
    deploy 3
    PASSWORD=sesame2 SECRET=renamed deploy 4
    local db
    db=$(o ps -q db)

    expect_output 0 "db is not rolled back" o app rollback --code-only --to 2
    expect_absent "the warnings" "secret|PASSWORD" echo "$out"
    expect "web's code and config" "2 2" "$(code_of web) $(inside web 'cat /settings')"
    # shellcheck disable=SC2016
    expect "web's values" "sesame2 needed sesame2" "$(inside web 'echo $PASSWORD $OBSOLETE $(cat /run/secrets/password)')"
    expect_output 0 "restores the code of revision 1" o app rollback --code-only
    expect "the database's container" "$db" "$(o ps -q db)"

    expect_code 0 o app rollback db --code-only --to 3
    expect "a named database" "3 3sesame2" "$(code_of db) $(inside db 'cat /settings /run/secrets/password')"
    expect "web's config" 1 "$(inside web 'cat /settings')"
    expect_absent "the history" '\.v[0-9]' o app history
}

# The first migration would fail on the second one's schema.
case_code_only_ignores_the_old_migration_after_a_rotation() {
    export COMPOSE_PROJECT_NAME=migrated
    cat >migrated.template <<'YAML'
services:
  migrate: {image: busybox, command: [sh, -c, "test ! -e /data/2 && touch /data/@CODE@"], secrets: [password], volumes: ["data:/data"]}
  web:
    image: busybox
    command: [sleep, "@CODE@d"]
    stop_signal: SIGKILL
    deploy: {update_config: {monitor: 1ms}}
    depends_on: {migrate: {condition: service_completed_successfully}}
secrets: {password: {environment: PASSWORD}}
volumes: {data: }
YAML
    TEMPLATE=migrated deploy 1
    TEMPLATE=migrated PASSWORD=sesame2 deploy 2
    expect_output 0 "restores the code of revision 1" o app rollback --code-only
    expect "web's code" 1 "$(code_of web)"
}

case_rejected_container_is_labelled_in_the_logs() {
    export COMPOSE_PROJECT_NAME=labelled
    # shellcheck disable=SC2016
    echo 'services: {web: {image: busybox, command: [sh, -c, "echo code $CODE; test $CODE = 1 && sleep 1d"], stop_signal: SIGKILL}}' >labelled.yaml
    COMPOSE_FILE=labelled.yaml CODE=1 expect_code 0 orlop up
    COMPOSE_FILE=labelled.yaml CODE=2 expect_code 6 orlop up
    expect_output 0 '^labelled-web-1 \(rev 2\) +\| code 2$' o logs web
    expect_match "the serving container" '^labelled-web-1 +\| code 1$' "$out"
}

case_unknown_app_without_a_project() {
    cd / || return
    unset COMPOSE_PROJECT_NAME
    expect_output 5 "no such app: nonesuch" orlop app rollback nonesuch
}

case_database_behind_a_setup_step() {
    export COMPOSE_PROJECT_NAME=prepared
    cat >prepared.template <<'YAML'
x-idle: &idle {image: busybox, command: [sleep, "@CODE@d"], stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}}
services:
  chown: {image: busybox, command: ["true"]}
  db: {<<: *idle, volumes: ["$DATA:/data"], depends_on: {chown: {condition: service_completed_successfully}}}
  web: *idle
volumes: {pg15: , pg17: }
YAML
    TEMPLATE=prepared DATA=pg15 deploy 1
    TEMPLATE=prepared DATA=pg17 deploy 2 --allow data-loss:db
    expect_output 0 "db-1 +Unchanged" o app rollback --dry-run
    expect_output 0 "db-1 +Unchanged" o app rollback --dry-run --code-only
}

# The image mount stands for a read-only bind mount of a remote client.
case_earlier_files_return_and_earlier_images_are_named() {
    export COMPOSE_PROJECT_NAME=files
    cat >files.template <<'YAML'
services:
  db: {image: "store@CODE@", scale: 0, command: [x], volumes: ["data:/data"]}
  web: {image: busybox, scale: 0, volumes: [{type: image, source: localhost/orlop-bind/0123, target: /certs}]}
volumes: {data: }
YAML
    for version in 1 2; do
        echo $version >version && tar -cf version.tar version
        for name in store$version localhost/orlop-bind/0123; do expect_code 0 orlop image import version.tar "$name"; done
        TEMPLATE=files deploy $version
    done
    expect_output 0 "web gets its earlier files at /certs" o app rollback --dry-run --code-only
    expect_absent "the warnings" "returns to an earlier image" echo "$out"
    expect_output 0 "db is not rolled back, because its earlier image" o app rollback --dry-run
    expect_output 0 "db returns to an earlier image, store1.* /data" o app rollback --dry-run --all
}

case_database_keeps_the_volume_of_an_unfinished_rollout() {
    export COMPOSE_PROJECT_NAME=unfinished
    deploy 1
    DATA=pg17 MONITOR=1h deploy 2 --detach --allow data-loss:db
    eventually '^2$' code_of db
    expect_output 0 "db-1 +Unchanged" o app rollback --dry-run
    expect_output 0 "db-1 +Unchanged" o app rollback --dry-run --code-only
}

case_retry_is_applied_and_recorded_once() {
    export COMPOSE_PROJECT_NAME=retried
    local token request='{"app": "retried", "code_only": true, "request": {"client": "0123456789abcdef0123456789abcdef", "number": 1}}'
    token=$(orlop token create --api --role admin 2>/dev/null)
    deploy 1
    deploy 2
    expect_code 0 o app rollback --dry-run
    expect_output 0 '^409$' post "$token" app-rollback '{"app": "retried", "revision": 1}'
    for _ in first retry; do expect_output 0 '"revision": ?3' post "$token" app-rollback "$request"; done

    expect "the history" "3 rollback 1" "$(o app history --format json | jq -r '.[0] | "\(.revision) \(.cause) \(.rollback_to)"')"
    expect "audit records" 1 "$(orlop audit | grep -c 'app-rollback.*app=retried code_only=true')"
    expect_output 0 'app.applied.*revision 3 \(rollback\)' o events --since 1h --until 0s
}

case_deploy_token_does_not_regain_access() {
    export COMPOSE_PROJECT_NAME=token
    local token
    DATA=$test_dir/host deploy 1
    deploy 2 --allow data-loss:db
    token=$(orlop token create --api --app token --user ci 2>/dev/null)
    for dry_run in true false; do
        expect_output 0 '^403$' post "$token" rollback '{"app": "token", "services": ["db"], "dry_run": '$dry_run'}'
    done
    for method in rollback app-rollback app-rollback-plan; do expect_output 0 '^403$' post "$token" $method '{"app": "other"}'; done
    expect_output 0 '^403$' post "$token" dry-run '{"rollback": {"app": "other"}}'
    expect_output 0 '^200$' post "$token" rollback '{"app": "token", "code_only": true}'
}

case_tenant_rolls_back_its_own_app() {
    export COMPOSE_PROJECT_NAME=twin
    local token
    expect_code 0 orlop tenant create acme --isolation any
    token=$(orlop token create --api --tenant acme --role admin 2>/dev/null)
    for version in 1 2; do
        deploy $version
        expect_code 0 orlop --tenant acme -f - up -d <<<"services: {web: {image: busybox, command: [sleep, ${version}d], scale: 0}}"
    done
    expect_output 0 '"changes": ?\[\]' post "$token" rollback '{"app": "twin", "dry_run": true}'
    expect_output 0 '"revision": ?3' post "$token" rollback '{"app": "twin", "code_only": true}'
    expect "the administrator's app" 2 "$(o app history -q | head -1)"
}

run_cases "$@"
