#!/bin/bash
# /metrics and the last hour of three machines, for viewers and tenants, read by Debian's Prometheus; the board and the alerts.
. "$(dirname "$0")/../../lib/cluster.sh"
command -v prometheus promtool >/dev/null || fail "deploy/install-packages test installs Prometheus"
export ORLOP_TEST_HISTORY_MS=1000 ORLOP_HTTP=7380
monitoring=$test_root/deploy/monitoring
test_cleanup() { [ -z "${prometheus-}" ] || { kill "$prometheus" && wait "$prometheus"; }; }
declare -A token
get() { on "$at" curl -sS -m 120 --noproxy '*' -H "Authorization: Bearer ${token[$1]}" "${@:3}" "http://127.0.0.1:7380$2"; }
status() { get "$1" "$2" -o /dev/null -w '%{http_code}'; }
scrape() { get "$1" "/metrics${2-}" -f >scraped; }
# has WHO QUERY PATTERN...: a scrape has a line like each.
has() {
    local pattern
    scrape "$1" "$2" || return
    for pattern in "${@:3}"; do grep -Eqx -- "$pattern" scraped || { lacks=$pattern && return 1; }; done
}
await() { wait_until 60 has "$@" || fail "no line like ${lacks-any} for $1: $(grep -v '^#' scraped | cut -c 1-250)"; }
# hour WHO QUERY FILTER: what jq makes of the last hour is true.
hour() { get "$1" "/api/v1/usage-history?$2" -f >hour.json && jq -e "$3" hour.json; }
await_hour() { wait_until 60 hour "$@" || fail "not $3 for $1: $(cut -c 1-2000 hour.json)"; }

echo "== the alerts"
promtool check rules "$monitoring/alerts.yaml" >/dev/null || fail "promtool check rules"
expect_code 0 promtool test rules "$test_root/tests/integration/monitoring/metrics_alerts.yaml"
expect "alerts that are tested" "$(grep -c '^ *- alert:' "$monitoring/alerts.yaml")" "$(grep -c alertname "$test_root/tests/integration/monitoring/metrics_alerts.yaml")"

cluster_new 3
mkdir "$test_dir/shop" && cd "$test_dir/shop" || exit 1
at=$(($(leader) % 3 + 1)) # one that follows
other=$((at % 3 + 1))
on 1 orlop image import "$images/busybox.tar" busybox >/dev/null || fail "import"
on 1 orlop tenant create acme --isolation any >/dev/null 2>&1 || fail "tenant create"
token=([viewer]=$(on 1 orlop token create --api --role viewer 2>/dev/null) [acme]=$(on 1 orlop token create --api --role viewer --tenant acme 2>/dev/null) [nobody]=)
cat >compose.yaml <<YAML
services:
  web:
    image: busybox
    command: [sh, -c, 'head -c 8000000 /dev/zero >/dev/shm/held; httpd -h /dev/shm; exec sleep 100000']
    stop_grace_period: 0s
    deploy: {placement: {constraints: [node.hostname == m$other]}, resources: {limits: {cpus: "0.5", memory: 64m}}}
YAML
expect_code 0 on 1 orlop --tenant acme -p secret up
cat >>compose.yaml <<YAML
  idle: {image: busybox, command: [sleep, "100000"], stop_grace_period: 0s, deploy: {placement: {constraints: [node.hostname == m$at]}}}
YAML
expect_code 0 on 1 orlop up
fetch() { on 1 orlop exec -T idle wget -qO /dev/null http://web/held; }
wait_until 60 fetch || fail "web does not answer"

echo "== a scrape"
web='\{id="/orlop/[0-9.]+",name="shop-web-1",image="busybox",node="m'$other'",container_label_com_docker_compose_project="shop",container_label_com_docker_compose_service="web",[^}]*\}'
await viewer "" "orlop_cluster_has_leader 1" "orlop_scheduler_leader\{scheduler=\"m$(leader)\"\} 1" "orlop_scheduler_up\{scheduler=\"m$at\"\} 1" \
    'orlop_plan_cpu_seconds_count\{scheduler="m."\} [1-9][0-9]*' 'orlop_service_replicas_ready\{app="shop",service="web"\} 1' \
    'orlop_service_tasks\{tenant="acme",app="secret",service="web",state="running"\} 1' "machine_cpu_cores\{node=\"m$at\"\} $(getconf _NPROCESSORS_ONLN)" \
    "container_memory_working_set_bytes$web ([89]|[1-6][0-9])[0-9]{6}" "container_spec_memory_limit_bytes$web 67108864" "container_spec_cpu_quota$web 50000" \
    "container_network_transmit_bytes_total$web ([89]|[1-9][0-9])[0-9]{6}" "container_network_receive_bytes_total$web [0-9]{1,6}" "container_cpu_usage_seconds_total$web [0-9]+\.[0-9]{6}"
expect_code 0 promtool check metrics <scraped
expect "the type" "text/plain; version=0.0.4; charset=utf-8" "$(get viewer /metrics -o /dev/null -w '%{content_type}')"
expect "without a token; of no node; of both parts" "401 404 400" "$(status nobody /metrics) $(status viewer '/metrics?node=m9') $(status viewer '/metrics?node=m1&cluster=true')"

echo "== its parts are the whole"
names() { grep -v '^#' scraped | sed 's/ [^ ]*$//'; }
parts_are_whole() {
    scrape viewer && names | sort >whole &&
        for part in cluster=true node=m1 node=m2 node=m3; do scrape viewer "?$part" && names; done | sort >parts && cmp whole parts
}
wait_until 60 parts_are_whole || fail "$(diff whole parts)"

echo "== a tenant"
await acme "" 'container_last_seen\{.*name="secret-web-1".*\} [0-9]+' 'orlop_service_replicas_wanted\{tenant="acme",app="secret",service="web"\} 1'
expect "what is not the tenant's" "orlop_node_scrape_success{node=\"m$other\"} 1" "$(grep -v '^#\|tenant="acme"' scraped)"
expect_empty "of a node that has nothing of it" get acme "/metrics?node=m$at" -f
expect "the nodes, and their last hour" "403 403" "$(status acme /metrics/targets) $(status acme '/api/v1/usage-history?by=nodes')"
await_hour acme by=containers '[.series[].app] == ["secret"]'
await_hour acme app=shop '.series == []'

echo "== the last hour"
await_hour viewer by=services '[.series[] | .app + "/" + .service] | sort == ["shop/idle", "shop/web"]'
await_hour viewer 'app=shop&service=web&slot=1' '.series[0] | (.memory_bytes | length == 240 and .[-1] > 8e6) and .cpu_millis[-1] >= 0'
await_hour viewer by=nodes '[.series[] | select(.memory_bytes[-1] > 0 and .cpu_millis[-1] >= 0) | .node] | sort == ["m1", "m2", "m3"]'
fetch || fail "web does not answer"
await_hour viewer 'app=shop&service=web' '.series[0] | (.sent_bytes_per_second | max) > 10 * (.received_bytes_per_second | max) + 1000'

echo "== Prometheus, and the board"
echo "${token[viewer]}" >token
cat >prometheus.yaml <<YAML
global: {scrape_interval: 5s}
rule_files: [$monitoring/alerts.yaml]
scrape_configs:
  - {job_name: orlop, authorization: {credentials_file: token}, static_configs: [{targets: ["127.0.0.1:7380"]}]}
  - job_name: parts
    authorization: {credentials_file: token}
    http_sd_configs: [{url: "http://127.0.0.1:7380/metrics/targets", authorization: {type: Bearer, credentials_file: token}}]
YAML
nsenter --target "${holder_of[$at]}" --net prometheus --config.file=prometheus.yaml --storage.tsdb.path=data --web.listen-address=127.0.0.1:9090 >prometheus.log 2>&1 &
prometheus=$!
ask_prometheus() { on "$at" curl -sf --noproxy '*' -G --data-urlencode "query=$1" http://127.0.0.1:9090/api/v1/query | grep -q '"metric"'; }
wait_until 60 ask_prometheus 'count_over_time(container_last_seen[1h]) > 1' || fail "Prometheus has nothing: $(tail prometheus.log)"
wait_until 60 ask_prometheus 'sum(up{job="parts"}) == 4 and count(container_last_seen{job="parts",instance="m'$other'"}) == 2' || fail "not by node: $(tail prometheus.log)"
board() { on "$at" "$test_root/tests/integration/monitoring/metrics.py" "$monitoring/grafana.json" http://127.0.0.1:9090; }
wait_until 60 board || fail "queries without data: $(board 2>&1)"
expect_empty "Prometheus' complaints" grep 'level=\(warn\|error\).*scrape' prometheus.log
for name in $(grep -o 'expr: .*' "$monitoring/alerts.yaml" | grep -Eo '\b(orlop|container|machine)_[a-z_]+' | sort -u); do
    [[ $name == orlop_webhook_* || $name == orlop_route_* || $name == orlop_problem_start_time_seconds ]] || grep -q "^$name\b" whole || fail "an alert asks for $name"
done
test_cleanup
prometheus=

echo "== a node that does not answer"
agent=$(as "$other" holder agent)
kill -STOP "$agent"
scrape viewer
code=$?
hour viewer by=nodes ".silent_nodes | index(\"m$other\")" >/dev/null
silent=$?
kill -CONT "$agent"
expect "the scrape; the last hour names the node" "0 0" "$code $silent"
expect_match "the node" "^orlop_node_scrape_success\{node=\"m$other\"\} 0" "$(cat scraped)"
expect_empty "figures of it" grep "^\(container\|machine\)_.*node=\"m$other\"" scraped
await_hour viewer "by=nodes&node=m$other" '.series[0].memory_bytes | map(if . < 0 then "-" else "+" end) | add | test("\\+-+\\+")'

echo "== nobody leads"
for m in 1 2 3; do [ $m = "$at" ] || machine_kill $m; done
await viewer "" "orlop_cluster_has_leader 0" "orlop_scheduler_up\{scheduler=\"m$other\"\} 0"
await viewer "" "orlop_problem_start_time_seconds\{code=\"cluster.no_leader\",severity=\"critical\".*"
expect_empty "what is not known" grep '^orlop_\(node\|service\)' scraped

echo "== a scheduler restarts without a quorum"
machine_kill "$at"
machine_boot "$at"
eventually "scheduler.down  m$other" on "$at" orlop status
expect_output 9 "^Apps: +unknown" on "$at" orlop status
