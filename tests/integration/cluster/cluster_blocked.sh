#!/bin/bash
# Commands end while a node is down: those that need the node name it and the remedy, and stateless replicas are removed
# without it. An explicit timeout keeps waiting. Everything converges when the node returns.
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 2 1
cd "$test_dir" || exit 1
on 1 orlop image import "$images/busybox.tar" busybox >/dev/null || fail import
cat >shop.yaml <<'YAML'
x-idle: &idle {image: busybox, command: [sleep, "1000"], stop_grace_period: 0s, restart: always}
services:
  db:
    <<: *idle
    volumes: ["data:/data"]
    healthcheck: {test: [CMD, "true"], interval: 1s, timeout: 30s}
    deploy: {placement: {constraints: [node.id == m2]}}
  migrate:
    image: busybox
    command: [echo, "${V-1}"]
    depends_on: {db: {condition: service_healthy}}
  web:
    <<: *idle
    environment: {V: "${V-1}"}
    depends_on: {migrate: {condition: service_completed_successfully}}
    deploy: {placement: {constraints: [node.id == m1]}}
volumes: {data: {}}
YAML
cat >site.yaml <<'YAML'
name: site
x-idle: &idle {image: busybox, command: [sleep, "1000"], stop_grace_period: 0s, restart: always}
services:
  web: {<<: *idle, deploy: {replicas: 2}}
  cache:
    <<: *idle
    volumes: ["data:/data"]
    deploy: {placement: {constraints: [node.id == m1]}}
volumes: {data: {}}
YAML
# A command that hangs fails with exit code 124.
cli() { on 1 timeout 120 orlop "$@"; }
shop() { cli -f shop.yaml -p shop "$@"; }
site() { cli -f site.yaml "$@"; }

expect_code 0 shop up
expect_match "a completed migration is not counted" "shop .*2/2" "$(cli app ls)"
expect_code 0 site up
expect_match "a replica runs on m2" m2 "$(site ps web --format '{{.Node}}')"
expect_code 0 site exec -T cache touch /data/old
for app in stopped paused removed; do expect_code 0 cli -f shop.yaml -p $app up db; done
expect_code 0 cli -p paused pause

machine_kill 2
is_degraded() { [[ $(cli app ls | grep '^shop ') == *degraded* ]]; }
wait_until 60 is_degraded || fail "app ls hides the outage: $(cli app ls)"

pids=()
expect_blocked() { # EXIT-CODE COMMAND...: in the background, since each takes ten seconds
    {
        expect_code "$@"
        expect_match "$*" "is blocked: .*node m2 is down, and volume .*orlop node rm --force m2" "$out"
    } &
    pids+=($!)
}
export V=2
on 1 orlop -f shop.yaml -p shop up --wait-timeout 600 >patient.out 2>&1 &
patient_up=$!
wait_until 60 grep -qs blocked patient.out || fail "up does not show the blocker: $(cat patient.out)"
on 1 orlop -f shop.yaml -p shop run -T --rm --no-deps --wait-timeout 600 db true >patient-run.out 2>&1 &
patient_run=$!
expect_blocked 6 shop up web
expect_blocked 1 cli compose -f shop.yaml -p shop up -d
expect_blocked 6 shop run -T --no-deps db touch /data/late
expect_blocked 6 cli -p stopped stop
expect_blocked 6 cli -p paused unpause
expect_blocked 1 cli -p removed down

expect_code 0 site down -v
expect_match "down names the node" "node m2 is down" "$out"
expect_absent "the app is not listed" '^site ' cli app ls
expect_code 0 site up
expect_code 1 site exec -T cache test -e /data/old
expect_code 0 site exec -T cache touch /data/saved
expect_code 0 site snapshot create --name saved
expect_code 0 site down -t 0
expect_empty "its containers are not listed" site ps -aq 2>/dev/null
expect_code 0 cli volume rm site_data
expect_code 0 site restore --from saved --no-snapshot --yes
expect_code 0 site exec -T cache test -e /data/saved
echo 'services: {reader: {image: busybox, command: "true", volumes: ["site_data:/data"]}}
volumes: {site_data: {external: true}}' >reader.yaml
expect_code 0 cli -f reader.yaml -p reader up
expect_code 0 site down -v
expect_match "down -v names a volume that it keeps" "site_data.*reader" "$out"
for pid in "${pids[@]}"; do wait "$pid" || fail "a blocked command did not end as expected"; done

machine_boot 2
wait $patient_up || fail "up --wait-timeout gave up: $(cat patient.out)"
wait $patient_run || fail "run --wait-timeout gave up: $(cat patient-run.out)"
expect_code 1 shop exec -T db test -e /data/late
is_cleaned_up() { out=$(cli network ls) && ! [[ $out =~ site_default|removed_default ]]; }
wait_until 60 is_cleaned_up || fail "the removals do not finish: $(cli task ls)"
for app in shop stopped paused; do expect_code 0 cli -p $app down -v; done
echo PASSED
