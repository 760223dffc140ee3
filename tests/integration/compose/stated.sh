#!/bin/bash
# What the user has stated wins over the surroundings and over defaults: -p, stored variables, a count from `scale`, start-first.
# shellcheck disable=SC2016 # Compose and the containers expand these
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
node_start >/dev/null
import busybox
idle='image: busybox, command: [sleep, 1d], stop_signal: SIGKILL'

project() { mkdir "$test_dir/$1" && cd "$test_dir/$1" || exit 1; }
inside() { orlop exec -T "$1" sh -c "$2" </dev/null; }
count() { orlop ps -q web | wc -l; }

case_an_operand_cannot_contradict_the_project_option() {
    local command
    project named
    echo "services: {web: {$idle}}" >compose.yaml
    for app in staging shop; do expect_code 0 orlop -p $app up; done
    expect_code 0 orlop -p shop snapshot create --name night
    for command in "restore shop --from night --yes" "app rollback shop" "app history shop" "app diff shop" "snapshot create shop" "data ls shop" \
        "source sync shop" "source rm staging shop" "preview disable shop" "clone shop copy" "promote other shop"; do
        # shellcheck disable=SC2086
        expect_output 2 "-p names the app staging, but the command names shop" orlop -p staging $command
    done
    expect_code 0 orlop -p shop app history shop
    expect_code 0 orlop -p shop snapshot create web
    for app in staging shop; do expect_code 0 orlop -p $app down; done
}

case_the_shell_does_not_replace_a_stored_variable() {
    project stored
    echo "services: {web: {$idle, environment: {URL: '\${URL:?}'}}}" >compose.yaml
    expect_code 0 orlop env set URL=production UNUSED=stored
    UNUSED=other URL=production expect_code 0 orlop up
    URL=development expect_output 3 "variable URL is set in your shell" orlop up
    [[ $out != *production* && $out != *development* ]] || fail "a value is printed: $out"
    expect "the variable" production "$(inside web 'echo $URL')"

    echo URL=intended >override.env
    expect_code 0 orlop --env-file override.env up
    expect "with --env-file" intended "$(inside web 'echo $URL')"
    URL=development expect_code 0 orlop compose up -d --wait
    expect "as Docker Compose" development "$(inside web 'echo $URL')"
    expect_code 0 orlop down
}

case_a_stored_reference_follows_its_variable() {
    project references
    echo "services: {web: {$idle, env_file: .env}}" >compose.yaml
    cat >"$test_dir/import.env" <<'END'
PASSWORD=old
LOGIN=shop:${PASSWORD}
DB_URL="db://${LOGIN}@${HOST:-db}/\$literal"
QUOTED='${PASSWORD}'
LIST=a
LIST=${LIST},b
END
    expect_code 0 orlop env import "$test_dir/import.env"
    expect_code 0 orlop env set 'PASSWORD=n$w' HOST=replica
    expect_code 0 orlop up
    expect "the values" 'db://shop:n$w@replica/$literal ${PASSWORD} a,b' "$(inside web 'echo $DB_URL $QUOTED $LIST')"

    expect_code 0 orlop env rm PASSWORD
    expect_output 0 "LOGIN refers to one that is not stored" orlop up --dry-run
    expect_code 0 orlop down
}

case_a_count_from_scale_stays_unless_the_file_names_one() {
    project counted
    release() { # VERSION [DEPLOY-KEYS]
        echo "services: {web: {$idle, environment: {V: $1}, deploy: {update_config: {monitor: 1ms}, ${2-}}}}" >compose.yaml
        expect_code 0 orlop up
    }
    release 1
    expect_code 0 orlop scale web=3
    release 2
    expect "without a count in the file" 3 "$(count)"
    release 2 "replicas: 2"
    expect_match "up" "web was scaled to 3 replicas, and now gets 2" "$out"
    eventually '^2$' count
    release 2
    eventually '^1$' count

    expect_code 0 orlop scale web=0
    release 2
    expect "up starts it" 1 "$(count)"
    expect_code 0 orlop scale web=2
    expect_code 0 orlop compose up -d
    eventually '^1$' count
    expect_code 0 orlop down
}

case_start_first_holds_with_a_volume() {
    project overlapping
    mkdir gate
    release() { # VERSION ORDER
        echo "{services: {web: {$idle, volumes: ['uploads:/uploads', './gate:/gate:ro'], deploy: {update_config: {monitor: 1ms, ${2-}}},
            healthcheck: {test: [CMD, test, -e, /gate/$1], interval: 100ms, start_period: 1h, start_interval: 100ms}}}, volumes: {uploads: }}" >compose.yaml
    }
    touch gate/1 && release 1 && expect_code 0 orlop up
    release 2
    expect_output 0 "web is unavailable while it is replaced" orlop up --dry-run
    release 2 "order: start-first"
    expect_code 0 orlop up -d
    [[ $out != *unavailable* ]] || fail "downtime is announced: $out"
    eventually "health: starting" orlop ps web
    expect_output 0 "\(healthy\)" orlop ps web
    touch gate/2
    expect_code 0 orlop up
    expect_code 0 orlop down -v
}

run_cases "$@"
