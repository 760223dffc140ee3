#!/bin/bash
# A rollback restores the Compose file and the images. Variables, secrets, route restrictions and databases stay, and no migration runs.
# A restore keeps the restrictions too, and starts nothing that was stopped.
# shellcheck disable=SC2016 # Compose and the containers expand these
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
node_start >/dev/null
import busybox
quick='stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}'
idle="command: [sleep, 1d], $quick"

project() { mkdir "$test_dir/$1" && cd "$test_dir/$1" || exit 1; }
inside() { orlop exec -T "$1" sh -c "$2" </dev/null; }
# The image `newer` has a file that busybox lacks.
project base
echo "services: {db: {image: busybox, $idle}}" >compose.yaml
expect_code 0 orlop up
expect_code 0 inside db 'touch /newer'
expect_code 0 orlop commit db newer
expect_code 0 orlop down

case_values_and_databases_stay() {
    project values
    release() { # CODE PASSWORD IMAGE
        echo "$2" >password
        printf 'FROM_FILE=%s\nONLY_IN_%s=1\n' "$2" "$2" >web.env
        printf 'PASSWORD=%s\nTAG=%s\n' "$2" "$3" >.env
        cat >compose.yaml <<YAML
services:
  web:
    image: \${TAG}
    command: sh -c 'echo \${PASSWORD} >/argument; exec sleep 1d'
    environment: [CODE=$1, 'URL=db://u:\${PASSWORD}@db', PASSWORD, 'VERSION=\${TAG}']
    env_file: web.env
    secrets: [password]
    configs: [settings]
    stop_signal: SIGKILL
    deploy: {update_config: {monitor: 1ms}}
  db: {image: $3, $idle, volumes: ["data:/data"]}
secrets: {password: {file: password}}
configs: {settings: {content: 'key \${PASSWORD}'}}
volumes: {data: }
YAML
        expect_code 0 orlop up
    }
    values() { inside web 'echo $CODE $VERSION $(ls /newer 2>/dev/null) $URL $PASSWORD $FROM_FILE $(env | grep ^ONLY) $(cat /argument /run/secrets/password /settings)'; }
    release 1 leaked busybox
    release 2 new newer
    expect_code 0 orlop scale web=2

    expect_output 0 "db is not rolled back" orlop app rollback
    expect "web" "1 busybox db://u:new@db new new ONLY_IN_new=1 new newkey new" "$(values | sed 's/new key/newkey/')"
    expect "the count" 2 "$(orlop ps -q web | wc -l)"
    expect_code 0 inside db 'test -e /newer'

    expect_output 0 "db returns to an earlier image" orlop app rollback db --to 1
    expect_code 1 inside db 'test -e /newer'
    expect_output 0 "secret password gets an earlier value" orlop app rollback --all --to 1
    expect_match "web" "^1 busybox db://u:leaked@db leaked leaked ONLY_IN_leaked=1 leaked leaked" "$(values)"
    expect_code 0 orlop down -v
}

case_an_old_value_in_a_changed_setting_is_refused() {
    project changed
    release() { # HOST PASSWORD
        echo "services: {web: {image: busybox, $idle, environment: {URL: 'db://u:\${PASSWORD}@$1'}}}" >compose.yaml
        PASSWORD=$2 expect_code 0 orlop up
    }
    release good same && release bad same
    expect_code 0 orlop app rollback
    expect "the setting" db://u:same@good "$(inside web 'echo $URL')"

    release good new
    expect_output 5 "differs only in variables" orlop app rollback
    release bad newest
    expect_output 1 "add --allow old-credential:PASSWORD$" orlop app rollback
    [[ $out != *:new@* ]] || fail "a value is printed: $out"
    expect_code 0 orlop app rollback --allow old-credential:PASSWORD
    expect "the setting" db://u:new@good "$(inside web 'echo $URL')"
    expect_code 0 orlop down
}

# release VERSION [END-OF-THE-MIGRATION]
release_with_migration() {
    cat >compose.yaml <<YAML
services:
  migrate: {image: busybox, command: [sh, -c, 'echo $1 >>/data/runs; ${2-}'], stop_signal: SIGKILL, volumes: ["data:/data"]}
  db: {image: busybox, $idle, volumes: ["data:/data"]}
  web: {image: busybox, command: [sleep, ${1}d], $quick, depends_on: {migrate: {condition: service_completed_successfully}}}
volumes: {data: }
YAML
}
runs() { inside db 'echo $(cat /data/runs)'; }

case_no_migration_runs() {
    project migrated
    for version in 1 2; do release_with_migration $version && expect_code 0 orlop up; done
    expect_output 0 "a rollback runs no migration" orlop app rollback
    expect_output 0 "sleep 1d" orlop ps web
    expect "after a rollback" "1 2" "$(runs)"

    release_with_migration 3 && expect_code 0 orlop up
    expect_code 0 orlop app rollback --code-only
    expect "after --code-only" "1 2 3" "$(runs)"

    release_with_migration 4 false && expect_code 6 orlop up
    expect_code 0 orlop app rollback
    expect "after a failed migration" "1 2 3 4" "$(runs)"

    release_with_migration 5 'sleep 1d' && expect_code 0 orlop up -d
    eventually " 5$" runs
    expect_code 0 orlop app rollback
    expect_code 0 orlop status
    expect "after an interrupted migration" "1 2 3 4 5" "$(runs)"

    release_with_migration 6 && expect_code 0 orlop up
    expect_code 0 orlop app rollback --all --to 1
    expect "after --all" "1 2 3 4 5 6 1" "$(runs)"
    expect_code 0 orlop down -v
}

case_a_second_rollback_waits_for_the_first() {
    project twice
    mkdir gate && touch gate/good gate/bad
    for version in good bad; do
        echo "services: {web: {image: busybox, command: [sh, -c, 'exec sleep 1d', $version], $quick, volumes: ['./gate:/gate:ro'],
            healthcheck: {test: [CMD, test, -e, /gate/$version], interval: 100ms, start_period: 1h, start_interval: 100ms}}}" >compose.yaml
        expect_code 0 orlop up
    done
    rm gate/good
    expect_output 0 "revision 3 restores" orlop app rollback -d
    expect_output 0 "only waits for it" orlop app rollback -d --code-only
    touch gate/good
    eventually "^3 true" bash -c "'$ORLOP_BUILD/cli/orlop' app history --format json | jq -r '.[0] | \"\(.revision) \(.serving)\"'"
    expect_code 0 orlop down
}

case_restrictions_stay() {
    project restricted
    release() { # CODE ROUTES KEYS
        echo "{services: {web: {image: busybox, command: [sleep, ${1}d], $quick, volumes: ['data:/data'], x-orlop: {route: [$2]}, ${3-}}}, volumes: {data: }}" >compose.yaml
        expect_code 0 orlop up
    }
    routes() { orlop app diff --from 1 --show-values | grep -Ec '^\+ .*(203.0.113|198.51.100)'; }
    release 1 '{host: shop.test, tls: false}'
    expect_code 0 orlop snapshot create --name open
    release 2 '{host: shop.test, tls: false, allow: [203.0.113.0/24]}, {host: shop.test, path: /admin, tls: false, allow: [198.51.100.0/24]}'

    expect_code 0 orlop app rollback
    expect "the restrictions after a rollback" 2 "$(routes)"
    expect_code 0 orlop restore --from open --yes
    expect "the restrictions after a restore" 2 "$(routes)"
    expect_output 0 "loses its current access restrictions" orlop app rollback --all --to 1

    release 3 '{host: shop.test, tls: false}' 'cap_add: [SYS_ADMIN], ports: [80]'
    release 4 '{host: shop.test, tls: false}'
    expect_output 1 "add --allow wider-access:web$" orlop app rollback
    expect_match "the capability" "gets back .*SYS_ADMIN" "$out"
    expect_match "the port" "gets back a port" "$out"
    expect_code 0 orlop down -v
}

case_a_restore_asks_for_old_keys_and_leaves_stopped_services() {
    project restored
    echo "{services: {db: {image: busybox, $idle, volumes: ['data:/data'], environment: [KEY]},
        mailer: {image: busybox, $idle, volumes: ['queue:/data']}}, volumes: {data: , queue: }}" >compose.yaml
    KEY=leaked expect_code 0 orlop up
    expect_code 0 inside mailer 'echo saved >/data/file'
    expect_code 0 orlop snapshot create --name before
    KEY=rotated expect_code 0 orlop up
    expect_code 0 inside mailer 'echo newer >/data/file'
    expect_code 0 orlop stop mailer

    expect_output 1 "add --allow old-credential:KEY$" orlop restore --from before --dry-run
    expect_output 1 "add --allow old-credential:KEY$" orlop restore --from before --yes
    expect "the key" rotated "$(inside db 'echo $KEY')"
    expect_output 0 "mailer stays stopped" orlop restore --from before --yes --allow old-credential:KEY
    expect "the key" leaked "$(inside db 'echo $KEY')"
    expect_empty "the mailer" orlop ps -q --status running mailer
    expect_code 0 orlop start mailer
    expect "its volume" saved "$(inside mailer 'cat /data/file')"
    expect_code 0 orlop down -v
}

case_a_restore_does_not_start_a_stopped_service_unasked() {
    project anonymous
    echo "{services: {mailer: {image: busybox, $idle, volumes: [/data]}}}" >compose.yaml
    expect_code 0 orlop up
    expect_code 0 inside mailer 'echo saved >/data/file'
    expect_code 0 orlop snapshot create --name queued
    expect_code 0 inside mailer 'echo newer >/data/file'
    expect_code 0 orlop stop mailer

    expect_output 1 "add --allow starts-stopped:mailer$" orlop restore --from queued --yes
    expect_empty "the mailer" orlop ps -q --status running mailer
    expect_code 0 orlop restore --from queued --yes --allow starts-stopped:mailer
    expect "its volume" saved "$(inside mailer 'cat /data/file')"
    expect_code 0 orlop down -v
}

case_a_rollback_after_a_restore_goes_further_back() {
    project further
    for version in 1 2 3; do
        echo "{services: {web: {image: busybox, $idle, hostname: v$version}}}" >compose.yaml
        expect_code 0 orlop up
        [ $version != 2 ] || expect_code 0 orlop snapshot create --name second
    done
    expect_code 0 orlop restore --from second --yes
    expect_code 0 orlop app rollback
    expect "the release" v1 "$(inside web hostname)"
    expect_code 0 orlop down -v
}

run_cases "$@"
