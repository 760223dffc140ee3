#!/bin/bash
# Fixed limits on a real node: `status` warns, the network pool grows, and the proxy serves more than 1,000 routes.
# unit/scheduler/problems/test_fixed_limits.c has the sizes of the cluster state.
. "$(dirname "$0")/../../lib/node.sh"
PATH=$PATH:/usr/sbin command -v haproxy >/dev/null || { echo "SKIP: needs haproxy"; exit 77; }
cd "$test_dir" || exit
export ORLOP_HTTP=7380
orlop dev --detach --pool 10.80.0.0/20 --vip-pool 10.80.32.0/24 || fail "orlop dev"
import busybox

near_limits() { orlop status --format json | jq -c '[.problems[] | select(.code == "limit.near") | .limit]'; }
token=$(orlop token create --api --role viewer 2>/dev/null)
http() { curl -sSf --noproxy '*' -H "Authorization: Bearer $token" "http://127.0.0.1:7380$1"; }

# service NAME [LINE...]: a web server that responds with its name.
service() {
    printf '  %s:\n    image: busybox\n    stop_signal: SIGKILL\n' "$1"
    printf '    command: sh -c "echo %s >/tmp/index.html; exec httpd -f -h /tmp"\n' "$1"
    [ $# = 1 ] || printf '    %s\n' "${@:2}"
}

case_network_pool_grows_while_containers_run() {
    { echo services: && service web && service client; } >pair.yaml
    expect_code 0 orlop -p old -f pair.yaml up --wait
    for i in 1 2 3; do expect_code 0 orlop network create "n$i"; done
    expect_output 8 "the cluster has 4 of at most 4 subnets" orlop status
    expect_match "the remedy" "orlop network pool 10.80.0.0/18" "$out"
    expect_output 1 "no subnet is free" orlop network create n4
    expect_output 1 "does not contain the current pool, 10.80.0.0/20" orlop network pool 10.81.0.0/18

    expect_output 0 "pool is now 10.80.0.0/18" orlop network pool 10.80.0.0/18
    expect "warnings" "[]" "$(near_limits)"
    expect_code 0 orlop -p new -f pair.yaml up --wait
    for app in old new; do eventually '^web$' orlop -p $app exec -T client wget -qO- http://web; done

    # The agent starts with a pool that contains the virtual IPs.
    expect_code 0 orlop dev --stop
    node_start
    for app in old new; do
        expect_code 0 orlop -p $app -f pair.yaml up --wait
        eventually '^web$' orlop -p $app exec -T client wget -qO- http://web
        expect_code 0 orlop -p $app down
    done
    expect_code 0 orlop network prune -f
}

case_node_reports_its_metric_series() {
    local series=$ORLOP_STATE_DIR/metrics/usage
    mkdir -p "$series"
    (cd "$series" && seq -f 'removed~%g' 6600 | xargs touch) || fail "cannot create the series"
    { echo services: && service web; } >one.yaml
    expect_code 0 orlop -p measured -f one.yaml up --wait
    # A query writes the new app's series, which makes the agent count them.
    query_and_list() { http '/api/v1/usage-history?hours=1' >/dev/null && near_limits; }
    eventually '"service-metrics"' query_and_list
    expect_match "the metric" 'code="limit.near".*limit="service-metrics"' "$(http /metrics)"
    expect_code 0 orlop -p measured down
}

case_proxy_serves_more_routes_than_its_first_backends() {
    local last=50 # of 32 routes each, and the small proxy has 1,550 backends
    routed() { service "s$1" "x-orlop: {route: [$(seq -s , -f "'http://h%g.s$1.test'" 32)]}"; }
    get() { curl -s --noproxy '*' -H "Host: $1" http://127.0.0.1; }
    { echo services: && routed 1; } >few.yaml
    { echo services: && for i in $(seq 2 $last); do routed "$i"; done; } >many.yaml
    expect_code 0 orlop route set --node "$(orlop node ls -q)"
    expect_code 0 orlop -p few -f few.yaml up --wait
    eventually '^s1$' get h1.s1.test

    expect_code 0 orlop -p many -f many.yaml up --wait
    for i in $(seq $last); do eventually "^s$i\$" get "h32.s$i.test"; done
    expect "routes without trouble" 1600 "$(orlop route ls --format json | jq '[.[] | select(.trouble == "")] | length')"
}

run_cases "$@"
