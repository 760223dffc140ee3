#!/bin/bash
# What snapshots, `run`, dry runs and the history do with a release that is unfinished or was rejected.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
node_start
import busybox
cd "$test_dir" || exit 1
cat >compose.yaml <<'YAML'
x-box: &box {image: busybox, stop_signal: SIGKILL}
services:
  migrate: {<<: *box, command: [sh, -c, "${MIGRATE:-true}"]}
  web:
    <<: *box
    command: [httpd, -f, -r, "v${V:-1}"]
    depends_on: {migrate: {condition: service_completed_successfully}}
    deploy: {replicas: 2, update_config: {monitor: 1ms}}
    x-orlop:
      route: http://$COMPOSE_PROJECT_NAME.test
      canary: {share: 50%, duration: 1h}
  report: {<<: *box, command: [echo, "job ${V:-1}"], x-orlop: {schedule: "@yearly"}}
YAML
expect_code 0 orlop route set --node "$(orlop node ls -q)"

deploy() {
    export COMPOSE_PROJECT_NAME=$1
    expect_code 0 orlop up
}
start_canary() {
    V=$1 expect_code 0 orlop up -d
    eventually "^$COMPOSE_PROJECT_NAME .*serving" orlop canary ls
}
in_replicas() { for i in 1 2; do expect_code 0 orlop exec -T "$COMPOSE_PROJECT_NAME-web-$i" "$@" </dev/null; done; }
no_warning() { expect "warnings in: $out" 0 "$(grep -c rejected <<<"$out")"; }

case_snapshot_during_canary() {
    deploy files
    in_replicas touch /keep
    start_canary 2
    expect_code 0 orlop snapshot create --name during
    expect_code 0 orlop restore --from during --yes
    in_replicas rm /keep
    expect_code 0 orlop restore --from "$(orlop snapshot ls -q | grep files-before)" --yes
    in_replicas ls /keep
}

case_why_reports_the_actual_order() {
    deploy order
    start_canary 2
    expect_match why "to be replaced, 1 at a time, each once its replacement is stable" "$(orlop why web 2>&1)"
}

case_restore_after_abort() {
    deploy aborted
    expect_code 0 orlop snapshot create --name empty
    in_replicas touch /keep
    start_canary 2
    expect_code 0 orlop canary abort
    eventually "was rolled back" orlop why
    expect_code 0 orlop restore --from empty --yes
    expect_code 0 orlop restore --from "$(orlop snapshot ls -q | grep aborted-before)" --yes
    in_replicas ls /keep
}

case_run_warns() {
    deploy oneoff
    start_canary 2
    expect_code 0 orlop canary abort
    V=2 expect_output 0 "^job 2" orlop run --rm report </dev/null
    expect_match "the warning" "was rejected" "$out"
    V=2 expect_output 0 "was rejected" orlop run --rm --no-deps web true </dev/null
    expect_code 0 orlop up
    for v in 1 3; do
        V=$v expect_output 0 "^job $v" orlop run --rm report </dev/null
        no_warning
    done
}

case_dry_run() {
    replaces_both() {
        V=2 expect_code 0 orlop up --dry-run
        expect "replaced in: $out" 2 "$(grep -c 'web-.  Recreated.*command changed' <<<"$out")"
        expect_match "the job" "report-run  Recreated" "$out"
    }
    deploy dry
    replaces_both
    start_canary 2
    expect_code 0 orlop canary abort
    eventually "was rolled back" orlop why
    replaces_both
    expect_output 0 "web-1  Unchanged" orlop up --dry-run
}

case_history_names_the_migration() {
    deploy history
    # This puts web before migrate.
    sed '/^  migrate:/{h;d}; $G' compose.yaml >reordered.yaml
    V=2 MIGRATE=false expect_code 6 orlop -f reordered.yaml up
    expect_code 0 orlop up
    expect_output 0 "^2 migrate failed$" orlop app history --format '{{.Revision}} {{.Result}}'
}

case_rollback_to_zero() {
    deploy zero
    start_canary 2
    expect_output 0 "restores revision 1" orlop app rollback --to 0
}

case_undo_restore_during_canary() {
    deploy undo
    expect_code 0 orlop snapshot create --name initial
    in_replicas touch /keep
    start_canary 2
    expect_code 0 orlop restore --from initial --yes
    expect_code 0 orlop restore --undo --yes
    in_replicas ls /keep
}

case_history_of_superseded_release_and_restore() {
    deploy replaced
    expect_code 0 orlop snapshot create --name first
    start_canary 2
    start_canary 3
    expect "the results" "in progress,superseded,-" "$(orlop app history --format '{{.Result}}' | paste -sd ,)"
    expect_code 0 orlop canary abort
    eventually "was rolled back" orlop why
    expect_code 0 orlop restore --from first --yes
    expect "the released field" web "$(orlop app history --format json | jq -r '.. | objects | select(.superseded[0]) | .failed[]')"
    expect_output 0 "^2 superseded$" orlop app history --format '{{.Revision}} {{.Result}}'
    expect_match "the aborted release" "^3 web failed$" "$out"
    expect_output 0 "web was never accepted in revision 2" orlop app rollback --all --to 2 --dry-run
    expect_output 0 "web failed in revision 3" orlop app rollback --all --to 3 --dry-run
    expect_output 0 "^local .* restore: " orlop app history --format '{{.User}} {{.Changes}}'
}

case_snapshot_during_migration() {
    deploy schema
    MIGRATE="sleep 1d" expect_code 0 orlop up -d
    eventually "migrate-1 .* Up" orlop ps
    expect_output 0 "schema-migrate-1, which is still running" orlop snapshot create
}

case_added_and_removed_services() {
    deploy names
    sed s/report:/mail:/ compose.yaml >renamed.yaml
    expect_output 0 "^  mail: added$" orlop -f renamed.yaml up -d --remove-orphans
    expect_match "the summary" "^  report: removed" "$out"
    V=2 expect_output 0 "^  mail: removed$" orlop up -d --remove-orphans
}

case_new_images() {
    deploy images
    sed s/report:/mail:/ compose.yaml >renamed.yaml
    expect_code 0 orlop -f renamed.yaml up -d
    expect_output 0 "^2 -$" orlop app history --format '{{.Revision}} {{.NewImages}}'
}

case_summary_after_automatic_rollback() {
    deploy summary
    MIGRATE=: expect_code 0 orlop up
    sed 's/\[httpd,/["false",/; s/monitor: 1ms/failure_action: rollback/' compose.yaml >broken.yaml
    MIGRATE=: expect_output 6 "back to revision 2" orlop -f broken.yaml up
    expect_match "what serves" "^Serving now: web \(2 of 2, revision 2\)" "$out"
    expect_match "the advice" "Fix the cause and deploy again$" "$out"
}
run_cases "$@"
