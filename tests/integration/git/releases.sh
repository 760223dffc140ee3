#!/bin/bash
# One-off containers and migrations of an app that a source deploys.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/gitea.sh
. "$test_root/tests/lib/gitea.sh"
test_cleanup() {
    [ ! -e "$test_dir/receiver.pid" ] || kill "$(<"$test_dir/receiver.pid")"
    gitea_stop
}
gitea_start 127.0.0.1
node_start >/dev/null
import busybox

# compose VERSION-OF-WEB VOLUME
compose() {
    cat >compose.yaml <<YAML
x-box: &box {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}}
services:
  db: {<<: *box, command: [nc, -ll, -p, "5432", -e, sh, -c, "echo table >>/data/schema; echo done"], volumes: ["$2:/data"]}
  migrate: {<<: *box, command: [sh, -c, "until nc db 5432 | grep done; do sleep 0.1; done"], depends_on: [db]}
  web: {<<: *box, environment: {VERSION: "$1"}, depends_on: {migrate: {condition: service_completed_successfully}}}
volumes: {$2: {}}
YAML
}
serves() { eventually "^$2\$" variable "$1-web-1" VERSION && eventually "^$1 +running" orlop app ls; }
start() { repository "$1" && compose 1 old && push first && add_approved "$1" && serves "$1" 1; }
deploy() { push change && expect_code 0 orlop source sync "$1"; }
schema() { orlop -p "$1" exec -T db cat /data/schema </dev/null; }

case_run_changes_nothing() {
    start prod
    compose development other
    expect_output 0 "^VERSION=1" orlop -p prod run --rm -T web env </dev/null
    expect "revisions" 1 "$(orlop app history prod --format json | jq length)"
    expect "the schema" table "$(schema prod)"

    expect_code 0 orlop -p prod up --no-deps web
    expect_output 0 "changed after this commit" orlop source ls
}

case_run_after_a_rollback() {
    start back
    expect_code 0 orlop -p back exec -T web touch /bad </dev/null
    expect_code 0 orlop -p back commit web bad
    sed -i '/^  web/s/VERSION: "1"}/VERSION: "2"}, image: bad/' compose.yaml && push bad
    expect_code 0 orlop source sync back --approve "$commit"
    serves back 2
    expect_code 0 orlop app rollback back --to 1
    expect_code 0 orlop -p back run --rm -T web test ! -e /bad </dev/null
}

case_lists_name_the_serving_commit() {
    start listed
    local serving=$commit
    compose 2 old && sed -i 's/until nc db.*done"/exit 3"/' compose.yaml && push "a migration that fails"
    expect_code 6 orlop source sync listed --wait
    expect "the version" 1 "$(variable listed-web-1 VERSION)"
    expect_output 0 "^listed .* rollout-failed .* ${commit:0:7} +${serving:0:7} " orlop source ls
    expect "the source" "$commit $serving" "$(orlop source ls --format json | jq -r '.[] | select(.app == "listed") | .head + " " + .deployed.id')"
    expect_output 0 "^listed .* ${serving:0:7}" orlop app ls
    expect "the serving revisions" 1 "$(orlop app history listed --format json | jq '.[] | select(.serving).revision')"
}

case_new_volume_is_migrated() {
    start staging
    compose 2 old && deploy staging && serves staging 2
    expect "the schema after a change of web" table "$(schema staging)"
    expect_code 0 orlop -p staging exec -T db sh -c 'echo old >/data/schema' </dev/null
    compose 2 new && push "another volume"
    expect_code 0 orlop source sync staging --approve "$commit"
    eventually '^table$' schema staging
    expect "the new schema" table "$(schema staging)"
}

case_service_that_was_stopped_by_hand() {
    start quiet
    expect_code 0 orlop -p quiet stop web
    compose 2 new && push "another volume"
    expect_output 6 "is deployed, but service web was stopped by hand" orlop source sync quiet --approve "$commit" --wait
    expect "the schema as soon as the command has ended" table "$(schema quiet)"

    compose 3 newer && sed -i 's/until nc db.*done"/exit 3"/' compose.yaml && push "a migration that fails"
    expect_output 6 "migrate.*exited with code 3" orlop source sync quiet --approve "$commit" --wait
}

case_chat_waits_for_a_repeated_migration() {
    repository told && compose 1 old
    sed -i 's/echo table >>.data.schema; echo done/echo $$STATE/; s/volumes: \["old/environment: {STATE: done}, &/' compose.yaml
    sed -i 's/until nc db.*done"/until s=$$(nc db 5432); do sleep 0.1; done; test $$s = done || { cat \/go \&\& exit 1; }"/' compose.yaml
    sed -i 's/"until s=/"mkfifo \/go; until s=/' compose.yaml
    push first && add_approved told && serves told 1
    "$test_root/tests/integration/monitoring/webhooks.py" 127.0.0.1 8000 "$test_dir" >"$test_dir/receiver" &
    echo $! >"$test_dir/receiver.pid"
    expect_code 0 orlop webhook add team http://127.0.0.1:8000/team --payload slack --kind service.update

    sed -i 's/STATE: done/STATE: broken/' compose.yaml && deploy told
    eventually "revision 2 accepted" orlop -p told events --no-follow --since 1h
    eventually '^$' orlop exec told-migrate-1 test -p /go
    orlop exec told-migrate-1 sh -c 'echo >/go' # the migration fails only now, which may also end this command
    eventually "told/db: revision 2 .*: done, but its migration migrate has failed$" jq -r .text "$test_dir/team.chat"
}
run_cases "$@"
