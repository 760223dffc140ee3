#!/bin/bash
# Jobs, snapshots and clones have the accepted release, and a migration that fails when repeated does not block a rollback.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
node_start
import busybox
cd "$test_dir" || exit 1
cat >compose.yaml <<'YAML'
name: shop
x-app: &app
  image: busybox
  stop_signal: SIGKILL
  secrets: [release]
  depends_on: {migrate: {condition: service_completed_successfully}}
services:
  migrate:
    image: busybox
    command: [sh, -c, "test $$(cat /db/schema || echo 1) -le ${SCHEMA:-1} && echo ${SCHEMA:-1} >/db/schema"]
    volumes: ["db:/db"]
  web:
    <<: *app
    command: [sh, -c, "grep -v bad /run/secrets/release && touch /ready && exec sleep 1d"]
    healthcheck: {test: [CMD, test, -e, /ready], interval: 1h, start_period: 1h, start_interval: 100ms}
    deploy: {update_config: {monitor: 1ms}}
  report: {<<: *app, command: [cat, /run/secrets/release], x-orlop: {schedule: "@yearly"}}
volumes: {db: {}}
secrets: {release: {file: release}}
YAML
# deploy CODE RELEASE [SCHEMA]: releases differ in a secret, so only `--all` rolls them back. Each case returns to the first value.
deploy() {
    echo "release $2" >release
    SCHEMA=${3:-1} expect_code "$1" orlop up --allow old-credential:release
}
web_has() { expect_output 0 "^release $1$" orlop -p "${2:-shop}" exec -T web cat /run/secrets/release </dev/null; }
job_has() {
    expect_code 0 orlop job run report
    eventually "release $1$" orlop -p shop logs "$(grep -om1 'shop-report-run-[0-9]*' <<<"$out")"
}

case_failed_migration() {
    deploy 0 one
    deploy 6 two 0
    job_has one
}

case_rejected_release() {
    deploy 0 one
    deploy 6 bad
    job_has one
    expect_code 0 orlop snapshot create --name nightly
    expect_code 0 orlop clone shop copy
    web_has one copy
    deploy 0 three
    job_has three
    expect_code 0 orlop restore shop --from nightly --allow old-credential:release
    web_has one
    job_has one
    expect_output 0 "restore: " orlop app history
}

case_rejected_settings() {
    deploy 0 one
    echo 'services: {mail: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, volumes: [/spool]}}' >extra.yaml
    expect_code 0 orlop -f compose.yaml -f extra.yaml up
    expect_code 0 orlop -p shop exec -T mail touch /spool/letter </dev/null
    echo "release bad" >release
    sed -i "s/mail/cache/; s/, volumes: [^}]*//" extra.yaml
    expect_output 6 "shop-web-" orlop -f compose.yaml -f extra.yaml up --remove-orphans --scale web=2
    running() { orlop -p shop ps | grep -oE 'shop-(web|mail|cache)-[0-9]+' | sort | xargs; }
    eventually "^shop-mail-1 shop-web-1$" running
    web_has one
    expect_output 0 letter orlop -p shop exec -T mail ls /spool </dev/null
    expect_output 0 "web failed +web=2, cache new, mail removed" orlop app history
    echo "release five" >release
    expect_code 0 orlop -f compose.yaml -f extra.yaml up --remove-orphans --scale web=2
    eventually "^shop-cache-1 shop-web-1 shop-web-2$" running
    accepted=$(orlop app history --format '{{.Revision}}' | sed -n 1p)
    expect_output 0 "shop-cache-1 +Removed" orlop app rollback --dry-run
    expect_output 0 "already matches" orlop app rollback --to "$accepted"
}

case_renamed_service() {
    # site SERVICE COMMAND [OPTION...]
    site() {
        echo "services: {$1: {image: busybox, command: [sh, -c, '$2'], stop_signal: SIGKILL,
            deploy: {update_config: {monitor: 1ms}}, x-orlop: {route: 'http://site.test', canary: {share: 50%}}}}" >site.yaml
        orlop -p site -f site.yaml up --remove-orphans "${@:3}"
    }
    expect_code 0 site web "exec httpd -f"
    expect_code 0 orlop -p site exec -T web touch /original </dev/null
    expect_output 0 "no canary for the route" site front false --dry-run
    expect_output 6 "was rejected.*site-front-1" site front false
    expect_match "the warning" "no canary for the route" "$out"
    expect_code 0 orlop -p site exec -T web test -e /original </dev/null
    expect_output 0 "front failed" orlop app history site
    expect_code 0 site front "exec httpd -f"
    expect_absent "the old service" site-web orlop -p site ps
    expect_code 0 orlop -p site down
}

case_rollback_past_migration() {
    deploy 0 one
    deploy 0 four 2
    expect_output 0 "shop-web-1 +Recreated" orlop app rollback --all --dry-run
    expect_match "the dry run's warning" "secret release gets an earlier value" "$out"
    web_has four
    expect_output 0 "migrate: it failed when repeated" orlop app rollback --all
    expect_match "the progress" "migrate: failed, which is ignored" "$out"
    web_has one
    job_has one
    expect_output 0 "rollback: " orlop app history
    deploy 0 one
}

case_second_rollback() {
    for release in one six seven; do deploy 0 $release; done
    expect_code 0 orlop app rollback --all
    web_has six
    expect_code 0 orlop app rollback --all
    web_has one
    expect_output 5 "use --to 1" orlop app rollback 1
}
run_cases "$@"
