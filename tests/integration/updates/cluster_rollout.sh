#!/bin/bash
# A revision that has not passed its gates never serves: a release that crashes after 5 s replaces no good replica and
# takes its worker back with it; after a failed migration, lost and additional replicas run the last good release.
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 2 1
cd "$test_dir" || exit 1
on 1 orlop image import "$images/busybox.tar" busybox >/dev/null || fail import
cat >compose.yaml <<'YAML'
name: a
services:
  migrate: {image: busybox, command: [test, "${V-}", "!=", unmigrated]}
  web:
    image: busybox
    command: [sh, -c, "echo ${V-} >/tmp/index.html; httpd -h /tmp; sleep ${LIFE-9999}; exit 1"]
    ports: ["8080:80"]
    deploy: {replicas: 3}
    healthcheck: {test: [CMD, "true"], interval: 500ms}
    stop_signal: SIGKILL
    depends_on: {migrate: {condition: service_completed_successfully}}
  worker:
    image: busybox
    command: [sleep, "9999"]
    environment: {V: "${V-}"}
    stop_signal: SIGKILL
YAML
replicas() { on 1 orlop ps --status running -q web | sort | xargs; }
replicas_are() { [ "$(replicas)" = "$1" ]; }
running_on() { [ "$(on 1 orlop ps --status running web --format '{{.Node}}' | grep -cx "$1")" = "$2" ]; }
# shellcheck disable=SC2016 # expanded in the container
worker_is() { [ "$(on 1 orlop exec -T worker sh -c 'echo $V' 2>/dev/null </dev/null)" = "$1" ]; }
responses() { for _ in {1..30}; do curl -sm 5 --noproxy '*' "http://$(address 1):8080/" || echo none; done | sort -u | xargs; }
only_good_responds() { [ "$(responses)" = good ]; }

V=good expect_code 0 on 1 orlop up
good=$(replicas)
running_on m2 0 && fail "no replica runs on m2"

V=crashing LIFE=5 expect_code 6 on 1 orlop up
wait_until 30 replicas_are "$good" || fail "good replicas were replaced: $(on 1 orlop task ls)"
wait_until 30 worker_is good || fail "the worker stays on the failed release: $(on 1 orlop task ls)"

V=unmigrated expect_code 6 on 1 orlop up
machine_kill 2
wait_until 90 running_on m1 3 || fail "the lost replica is not replaced: $(on 1 orlop task ls)"
expect_code 0 on 1 orlop scale web=4
wait_until 30 running_on m1 4 || fail "no replica is added: $(on 1 orlop task ls)"
wait_until 30 only_good_responds || fail "releases that respond: $(responses)"
expect_match why "web: .*migrate, in the same release, failed" "$(on 1 orlop why 2>&1)"
expect_code 0 on 1 orlop app rollback a --all # only the count and the migration differ
expect_match "a rollback skips both failed releases" "restores revision 1$" "$out"
