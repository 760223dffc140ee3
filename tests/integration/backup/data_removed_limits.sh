#!/bin/bash
# The snapshots of removed containers: their limits, removals through the HTTP and Docker APIs, and the commands that
# name data before they delete it.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
expect_code 0 orlop dev --detach --docker-api
import busybox
cd "$test_dir" || exit 1
cat >compose.yaml <<'END'
services:
  db:
    image: busybox
    command: [sh, -c, 'test -e /data/file || yes | head -c 700000 >/data/file; touch /ready; exec sleep 1d']
    healthcheck: {test: test -e /ready, start_period: 1h, start_interval: 100ms}
    stop_signal: SIGKILL
    volumes: [/data]
END
up() { expect_code 0 orlop -p "$1" up; }
snapshots() { orlop snapshot ls -q | sed 's/-removed-.*//' | xargs; }
has_snapshot() { eventually "^$1-removed-" orlop snapshot ls -q; }
as_tenant() {
    expect_code 0 orlop tenant create "$1" --isolation container
    export ORLOP_TENANT=$1
}
admin() { ORLOP_TENANT='' orlop "$@"; }

# answer CODE REPLY TEXT ARGUMENT...: on a terminal, the command prints TEXT, asks, and exits with CODE after the REPLY
answer() {
    expect_code "$1" "$ORLOP_BUILD/tests/lib/ptyrun" 24 200 "$ORLOP_BUILD/cli/orlop" "${@:4}" <<<"expect $3"$'\nexpect y/N\n'"send $2\\r"$'\neof'
}

case_full_quota_deletes_no_older_one() {
    as_tenant small
    up first
    up second
    expect_code 0 admin tenant update small --disk 1m
    expect_code 0 orlop -p first down
    expect "snapshots" first "$(snapshots)"
    expect_output 1 'cannot save the data of second-db-1 .*quota' orlop -p second down
    expect "snapshots" first "$(snapshots)"
    expect_output 0 '^first-removed-' orlop snapshot prune --force
    has_snapshot second
    expect_code 0 orlop -p second down
    expect "snapshots" second "$(snapshots)"
    expect_code 0 admin tenant rm small --allow data-loss:small
}
case_tenant_rm_names_them() {
    as_tenant acme
    up notes
    expect_code 0 orlop -p notes down
    ORLOP_TENANT='' answer 1 n 'snapshot notes-removed-' tenant rm acme
    expect_output 1 'data-loss: this deletes .* snapshot notes-removed-[0-9-]+ of tenant acme;' admin tenant rm acme
    expect "snapshots" notes "$(snapshots)"
    expect_output 0 'this deletes .* snapshot notes-removed-[0-9-]+ of tenant acme' admin tenant rm acme --allow data-loss:acme
}
case_one_off_is_named() {
    for command in "down --allow data-loss:once" "rm -f once"; do
        expect_code 0 orlop -p job run -T --name once db touch /data/result </dev/null
        eventually anonymous orlop data ls job
        answer 1 n 'anonymous volumes of once' -p job down
        # shellcheck disable=SC2086 # several words
        expect_output 0 'warning: this deletes the anonymous volumes of once without a snapshot, because it is a one-off' orlop -p job $command
    done
    expect_code 0 orlop -p job run -T --name once db touch /data/result </dev/null
    expect_absent "a warning with -v" warning sh -c "'$ORLOP_BUILD/cli/orlop' -p job down -v 2>&1"
}
case_wait_names_a_one_off() {
    expect_code 0 orlop -p job run -T --name once db touch /data/result </dev/null
    eventually anonymous orlop data ls job
    expect_output 1 'data-loss: this deletes the anonymous volumes of once' orlop -p job wait --down-project once
    expect_code 0 orlop -p job wait --down-project once --allow data-loss:once
}
case_detached_restore_names_an_earlier_secret() {
    as_tenant keys
    deploy() {
        KEY=$1 expect_code 0 orlop -p vault -f - up <<<'{secrets: {key: {environment: KEY}},
            services: {db: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, secrets: [key]}}}'
    }
    deploy old
    expect_code 0 orlop -p vault snapshot create --name before
    deploy new
    expect_output 1 'secret key gets an earlier value' orlop -p vault restore --from before --no-snapshot --yes --dry-run
    expect_output 1 'secret key gets an earlier value' orlop -p vault restore --from before --no-snapshot --yes --detach
    expect_output 0 'secret key gets an earlier value' orlop -p vault restore --from before --no-snapshot --yes --detach --allow old-credential:key
    eventually '^old$' orlop -p vault exec -T db cat /run/secrets/key </dev/null
    wait_until 60 orlop -p vault down -v || fail "the restore does not end" # which refuses a removal
}
case_answer_on_a_terminal_accepts() {
    expect_code 0 orlop -p job run -T --name once db touch /data/result </dev/null
    eventually anonymous orlop data ls job
    answer 0 y 'anonymous volumes of once' -p job down
    expect_empty "apps" orlop app ls -q
}
case_one_removal_makes_one_snapshot() {
    as_tenant wide
    expect_code 0 orlop -p wide up --scale db=12
    eventually '^12$' sh -c "'$ORLOP_BUILD/cli/orlop' data ls wide | grep -c anonymous"
    expect_output 0 'wide-db-12  Removed: a snapshot keeps its data$' orlop -p wide rm -sf --dry-run
    expect_output 0 'wide-db-12  Removed: a snapshot keeps its data$' orlop -p wide down --dry-run
    expect_output 0 'wide-db-12  Removed: its anonymous volumes are deleted$' orlop -p wide down -v --dry-run
    expect_output 0 'wide-db-1  Recreated .*its anonymous volumes are deleted$' orlop -p wide up -V --force-recreate --dry-run
    expect_code 0 orlop -p wide rm -sf
    expect_code 0 orlop -p wide down
    expect "snapshots" wide "$(snapshots)"
    expect_code 0 admin tenant rm wide --allow data-loss:wide
}
case_lower_autoscaling_limit_keeps_the_data() {
    as_tenant auto
    for replicas in 2 1; do
        sed "\$a\\    x-orlop: {scale: {min: $replicas, max: $replicas, cpu: 90%}}" compose.yaml >auto.yaml
        expect_code 0 orlop -p auto -f auto.yaml up
        expect_code 0 orlop -p auto exec -T --index $replicas db sh -c 'echo precious >/data/file' </dev/null
    done
    has_snapshot auto
    expect_code 0 orlop restore auto --from "$(orlop snapshot ls -q)" --no-snapshot
    expect_output 0 '^precious$' orlop -p auto exec -T --index 2 db cat /data/file </dev/null
    expect_code 0 orlop -p auto down -v
    expect_code 0 admin tenant rm auto --allow data-loss:auto
}
case_http_removal() {
    token=$(orlop token create --api --role admin 2>/dev/null) || fail "no token"
    up sent
    expect_code 0 orlop -p sent exec -T db sh -c 'echo precious >/data/file' </dev/null
    expect_code 0 curl -fsS --retry 5 --retry-connrefused -H "Authorization: Bearer $token" http://127.0.0.1:738/api/v1/app-remove -d '{"app": "sent"}'
    has_snapshot sent
    expect_code 0 orlop -p sent down
    expect_code 0 orlop restore sent --from "$(orlop snapshot ls -q | grep ^sent-)"
    expect_output 0 '^precious$' orlop -p sent exec -T db cat /data/file </dev/null
    expect_code 0 orlop -p sent down -v
}
case_docker_rm_while_saving_fails() {
    local store=$ORLOP_STATE_DIR/snapshots
    up stuck
    expect_code 0 orlop -p stuck exec -T db sh -c 'echo precious >/data/file' </dev/null
    mkdir -p "$store" && mount -t tmpfs -o size=4k full "$store" || fail "cannot fill the store"
    trap 'umount -l "$store"' EXIT
    expect_code 0 curl -fsS --unix-socket "$ORLOP_RUN_DIR/docker.sock" -X DELETE 'http://docker/containers/stuck-db-1?force=1'
    eventually data.unsaved orlop status
    trap - EXIT
    expect_code 0 umount -l "$store"
    has_snapshot stuck
    expect_code 0 orlop restore stuck --from "$(orlop snapshot ls -q | grep ^stuck-)"
    expect_output 0 '^precious$' orlop -p stuck exec -T db cat /data/file </dev/null
    expect_code 0 orlop -p stuck down -v
}
case_state_restore_names_them() {
    expect_code 0 orlop backup state --unencrypted state.backup
    up later
    expect_code 0 orlop -p later down
    for option in --dry-run ''; do
        expect_output 1 'no record of snapshot later-removed-.*--force' orlop restore state.backup $option
    done
    has_snapshot later
    expect_output 0 'warning: this gives up snapshot later-removed-' orlop restore state.backup --force
    up running
    eventually anonymous orlop data ls running
    for option in --dry-run ''; do
        expect_output 0 'warning: this gives up anonymous volumes of running-db-1' orlop restore state.backup --force $option
    done
}
run_cases "$@"
