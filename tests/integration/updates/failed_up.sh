#!/bin/bash
# A failed `up` prints one diagnosis, the failing container's log, what is serving, and the next command. A dry run predicts a lack of capacity.
. "$(dirname "$0")/../../lib/node.sh"
node_start
import busybox
cd "$test_dir" || exit 1
base='image: busybox, stop_signal: SIGKILL'
count() { grep -c -- "$1" <<<"$out"; }

release() { # VERSION MIGRATION_CODE WEB_COMMAND
    cat >compose.yaml <<YAML
x-app: &app {$base, environment: [V=$1], depends_on: {migrate: {condition: service_completed_successfully}}}
services:
  db: {$base, command: [sleep, 1d]}
  migrate: {$base, command: [sh, -c, "echo migration $1; exit $2"]}
  web: {<<: *app, command: [sh, -c, "$3"], deploy: {replicas: 2}}
  worker: {<<: *app, command: [sleep, 1d]}
YAML
}
chatty='while echo old log; do sleep 0.2; done'

expect_report() { # APP SERVICE LOG
    expect "diagnoses in: $out" 1 "$(count '^orlop: ')"
    out=$(sed -n '/^Waiting up to/d; /^orlop: /,$p' <<<"$out")
    expect "lines in: $out" 4 "$(wc -l <<<"$out")"
    expect_match "the diagnosis" "^orlop: service $2 of $1.* code 3" "$out"
    expect_match "the log" "$2-.*$3$" "$out"
    expect_match "what serves" "^Serving now: .*web \(2 of 2, revision 1\)" "$out"
    expect_match "the next command" "^Next: 'orlop -p $1 why $2'.*deploy again$" "$out"
    expect_code 0 orlop -p "$1" down
}

case_failed_migration() {
    release 1 0 "$chatty"
    expect_code 0 orlop -p schema up
    release 2 3 "$chatty"
    expect_code 6 orlop -p schema up
    expect "mentions of the cause in: $out" 1 "$(count 'code 3')"
    report=$out
    eventually "exited with code 3" eval "orlop status --format json | jq -r '.problems[] | select(.code == \"job.failed\").text'"
    out=$report
    expect_report schema migrate "migration 2"
}

case_crashing_release() {
    release 1 0 "$chatty"
    expect_code 0 orlop -p crash up
    release 2 0 "echo bad setting; exit 3"
    expect_code 6 orlop -p crash up
    expect_report crash web "bad setting"
}

write_site() { # CONFIG VERSION: web exits if its config is "bad"
    echo "{services: {web: {$base, command: [sh, -c, 'grep -q bad /site && exit 3; sleep 1d'], environment: [V=$2], configs: [site]}},
      configs: {site: {content: $1}}}" >compose.yaml
}

case_no_recreate_keeps_the_accepted_release() {
    write_site good 1
    expect_code 0 orlop -p keep up
    local container
    container=$(orlop -p keep ps -q)
    write_site edited 2
    expect_output 0 "nothing changed" orlop -p keep up --no-recreate
    write_site bad 2
    expect_code 6 orlop -p keep up
    write_site corrected 3
    expect_code 0 orlop -p keep up --no-recreate
    expect "the container" "$container" "$(orlop -p keep ps -q)"
    expect_code 0 orlop -p keep down
}

case_no_recreate_deploys_a_snapshot_schedule() {
    write() { echo "services: {web: {$base, command: [sleep, $1], x-orlop: {snapshot: {schedule: '$2', keep: 1}}}}" >compose.yaml; }
    write 1d @yearly
    expect_code 0 orlop -p schedule up
    local container
    container=$(orlop -p schedule ps -q)
    write 2d "@every 1s"
    expect_code 0 orlop -p schedule up --no-recreate
    expect_absent "the summary" "nothing changed" echo "$out"
    eventually "^schedule-[0-9]" orlop -p schedule snapshot ls -q
    expect "the container" "$container" "$(orlop -p schedule ps -q)"
    expect_code 0 orlop -p schedule down
}

case_no_recreate_after_a_failed_migration() {
    release 1 0 "sleep 1d"
    expect_code 0 orlop -p kept up
    local containers
    containers=$(orlop -p kept ps -q web worker)
    release 2 3 "sleep 1d"
    expect_code 6 orlop -p kept up
    expect_code 0 orlop -p kept up --no-recreate
    expect "the containers" "$containers" "$(orlop -p kept ps -q web worker)"
    expect_code 0 orlop -p kept down
}

case_changes_are_listed_against_the_accepted_release() {
    write_site good 1
    expect_code 0 orlop -p listed up
    write_site bad 2
    expect_code 6 orlop -p listed up
    expect_output 6 "^  web: environment, config site changed$" orlop -p listed up
    write_site corrected 2
    expect_output 0 "^  web: environment, config site changed$" orlop -p listed up -d
    expect_code 0 orlop -p listed down
}

case_dry_run_of_a_network_change() {
    write() { echo "{services: {web: {$base, command: [sleep, $1]}}, networks: {default: {internal: $2}}}" >compose.yaml; }
    write 1d false
    expect_code 0 orlop -p moved up
    write 2d false
    expect_code 0 orlop -p moved up --dry-run
    expect "warnings in: $out" 0 "$(count 'is replaced')"
    write 1d true
    expect_output 0 "network default is replaced: connections" orlop -p moved up --dry-run
}

case_dry_run_has_the_warnings_of_up() {
    write() { echo "{services: {web: {$base, command: [sleep, $1], volumes: ['data:/data']}}, volumes: {data: {name: common}}}" >compose.yaml; }
    # same_warnings PATTERN [OPTION...]: the dry run of the app `second` warns of PATTERN, and `up` prints the same warnings.
    same_warnings() {
        expect_output 0 "warning: $1" orlop -p second up --dry-run "${@:2}"
        local predicted
        predicted=$(grep warning: <<<"$out")
        expect_code 0 orlop -p second up "${@:2}"
        expect "the warnings of up" "$predicted" "$(grep warning: <<<"$out")"
    }
    write 1d
    expect_code 0 orlop -p first up
    same_warnings "app first also uses volume common" --allow second-writer:common
    expect_code 0 orlop -p second up --dry-run
    expect "warnings without a change in: $out" 0 "$(count warning:)"
    write 2d
    same_warnings "web is unavailable while it is replaced"
}

case_dry_run_of_an_unschedulable_service() {
    write() { echo "services: {web: {$base, command: [sleep, 1d], deploy: {placement: {constraints: [$1]}}}, other: {$base}}" >compose.yaml; }
    write "node.labels.zone == moon"
    expect_output 1 "Waiting: .*moon" orlop -p dry up --dry-run
    expect_code 0 orlop -p dry up -d web
    expect_code 0 orlop -p dry up --dry-run other
    write ""
    expect_code 0 orlop -p dry up web
    write "node.labels.zone == moon"
    expect_output 1 "Error: .*moon" orlop -p dry up --dry-run
    expect_code 6 orlop -p dry up web
    write ""
    expect_code 0 orlop -p dry up --dry-run
}

case_summary_follows_the_revert() {
    local slow="healthcheck: {test: [CMD, sleep, '2'], interval: 100ms}" # the revert takes this long
    write() { echo "services: {web: {$base, $slow, command: [sh, -c, '$1'], x-orlop: {on_partition: stop}}}" >compose.yaml; }
    write "sleep 1d"
    expect_code 0 orlop -p revert up
    write "exit 3"
    expect_output 6 "^Serving now: web \(1 of 1, revision 1\)$" orlop -p revert up
    expect_code 0 orlop -p revert down
}

case_dry_run_of_a_scheduled_job() {
    write() { echo "services: {report: {$base, command: [echo, $1], x-orlop: {schedule: '0 0 1 1 *'}}}" >compose.yaml; }
    echo "services: {other: {$base}}" >compose.yaml
    expect_code 0 orlop -p job up
    write old
    expect_output 0 "job-report-run  Created" orlop -p job up --dry-run
    expect_code 0 orlop -p job up
    expect_output 0 "job-report-run  Unchanged" orlop -p job up --dry-run
    write new
    expect_output 0 "job-report-run  Recreated: .*command changed" orlop -p job up --dry-run
    echo "services: {other: {$base}}" >compose.yaml
    expect_output 0 "job-report-run  Removed" orlop -p job up --dry-run --remove-orphans
}

case_dry_run_of_a_setting_that_needs_no_restart() {
    write() { echo "services: {web: {$base, command: [sleep, 1d], deploy: {update_config: {parallelism: $1}}}}" >compose.yaml; }
    write 1
    expect_code 0 orlop -p setting up
    write 2
    expect_output 0 "Unchanged on .*: the service's update changed" orlop -p setting up --dry-run
}

run_cases "$@"
