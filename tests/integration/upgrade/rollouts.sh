#!/bin/bash
# Three nodes of the previous release (or of the build ORLOP_OLDER) are upgraded one at a time under load, while three apps are in
# a canary stage and three have a failed rollout. No request fails, no serving container restarts, each canary can still be
# decided, and no replica or job runs a rejected release afterwards.
# shellcheck source=tests/lib/older.sh
. "$(dirname "$0")/../../lib/older.sh"
build_older
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/routes.sh
. "$test_root/tests/lib/routes.sh"
canaries=(promote abort errors) failed=(rollback pause migration)
apps=("${canaries[@]}" "${failed[@]}")

# write_release APP VERSION. The app's name says what happens to v2. A rejected v2 responds with 500, so the load detects it.
write_release() {
    local status=200 health=true migration=true action=rollback canary=''
    case $1-$2 in
    rollback-v2 | pause-v2) status=500 health=false action=$1 ;;
    migration-v2) status=500 migration=false ;;
    *-v2) canary='canary: {share: 25%, duration: 1h}' ;;
    esac
    cat >"$1.yaml" <<EOF
name: $1
services:
  migrate: {image: nginx, command: ["$migration", $2]}
  web:
    image: nginx
    command: [nginx, -g, "daemon off; env RELEASE=$1-$2;"]
    depends_on: {migrate: {condition: service_completed_successfully}}
    configs: [{source: web, target: /etc/nginx/conf.d/default.conf}]
    healthcheck: {test: [CMD, sh, -c, "$health && wget -qO- http://127.0.0.1"], interval: 2s, retries: 3}
    deploy: {replicas: 2, update_config: {monitor: 100ms, failure_action: $action}}
    x-orlop: {route: {host: $1.test, port: 80, tls: false}, $canary}
  report:
    image: nginx
    command: [echo, job of $2]
    x-orlop: {schedule: "0 0 29 2 *"}
configs:
  web:
    content: |
      access_log off;
      server { listen 80; location /fails-in-$2 { return 500; } location / { return $status "$2\n"; } }
EOF
}
app() { on 1 orlop -f "$1.yaml" "${@:2}"; }
# get APP PATH NODE [CURL-OPTION...]
get() { curl -s --max-time 60 --connect-to "::$(address "$3"):" "http://$1.test$2" "${@:4}"; }
served_versions() { get "$1" '/[1-20]' "$2" | sort -u | xargs; }
await_served() { for m in 1 2 3; do eventually "^$2\$" served_versions "$1" "$m"; done; }
# Prints "APP-VERSION PID" for each web container, from the kernel's process list.
containers() {
    ps -ww -o pid=,args= -p "$(for m in 1 2 3; do as "$m" node_processes; done | xargs)" |
        sed -n 's/^ *\([0-9]*\) .*RELEASE=\(.*\);.*/\2 \1/p' | sort
}
running_versions() { containers | sed -n "s/^$1-\(v.\) .*/\1/p" | xargs; }
serving_containers() { containers | grep -v '^pause-v2'; }
expect_job() {
    expect_code 0 app "$1" job run report
    last_job_line() { app "$1" logs report | tail -n 1; }
    eventually "job of $2" last_job_line "$1"
}
# expect_release APP VERSION: the routes, the replicas, an added replica and the job all have that version.
expect_release() {
    await_served "$1" "$2"
    eventually "^$2 $2\$" running_versions "$1"
    expect_code 0 app "$1" scale -d web=3
    eventually "^$2 $2 $2\$" running_versions "$1"
    expect_job "$1" "$2"
}

# Each proxy gets requests for every app, on new and on reused connections.
generate_load() {
    until [ -e stop ]; do
        get "{$(IFS=, && echo "${apps[*]}")}" '/[1-5]' "$1" --rate 30/s -w "%{stderr}%{http_code} m$1 %{url} %{errormsg}\n" >/dev/null
    done 2>"load.$1"
}
request_count() { cat load.? | wc -l; }
has_requests() { [ "$(request_count)" -ge "$1" ]; }
await_load() { wait_until 120 has_requests $(($(request_count) + 300)) || fail "the load has stopped"; }
upgrade() {
    expect_code 0 on "$1" orlop dev --stop --keep
    orlop_build[$1]=$ORLOP_BUILD
    machine_boot "$1"
    wait_until 120 cluster_is 3 3 || fail "m$1 did not rejoin: $(on 1 orlop node ls)"
    await_load
    echo "m$1 is upgraded, m$(leader 1) leads, $(cat load.? | grep -vc ^200) requests have failed"
}

for m in 1 2 3; do orlop_build[$m]=$ORLOP_OLDER; done
cluster_new 3
expect_code 0 on 1 orlop image import "$images/nginx.tar" nginx
expect_code 0 on 1 orlop route set --node m1 --node m2 --node m3
for name in "${apps[@]}"; do
    write_release "$name" v1
    expect_code 0 app "$name" up -d
done
for name in "${apps[@]}"; do
    expect_code 0 app "$name" up
    write_release "$name" v2
done
for name in "${canaries[@]}"; do expect_code 0 app "$name" up -d; done
for name in "${failed[@]}"; do ! app "$name" up >up.out 2>&1 || fail "v2 of $name was accepted: $(cat up.out)"; done
for name in "${canaries[@]}"; do await_served "$name" "v1 v2"; done
for name in "${failed[@]}"; do await_served "$name" v1; done
eventually '^v1 v1$' running_versions rollback
before=$(serving_containers)
expect "serving containers" 15 "$(wc -l <<<"$before")"

for node in 1 2 3; do
    generate_load "$node" &
    helpers+=($!)
done
await_load
for node in 1 2 3; do
    upgrade "$node"
    for name in "${canaries[@]}"; do await_served "$name" "v1 v2"; done
done

case_containers_keep_running() { expect "serving containers" "$before" "$(serving_containers)"; }
case_promote() {
    expect_job promote v1
    expect_code 0 app promote canary promote
    expect_code 0 app promote up
    expect_release promote v2
}
case_abort() {
    expect_code 0 app abort canary abort
    expect_release abort v1
}
case_canary_with_errors_is_reverted() {
    send_failing_requests() { get errors '/fails-in-v2/[1-100]' 1 >/dev/null && app errors why; }
    eventually 'rolled back.*5xx' send_failing_requests
    expect_release errors v1
}
case_rolled_back_rollout() { expect_release rollback v1; }
case_paused_rollout() { expect_release pause v1; }
case_failed_migration() { expect_release migration v1; }
case_next_release_deploys() {
    for name in "${failed[@]}"; do
        write_release "$name" v3
        expect_code 0 app "$name" up
        await_served "$name" v3
        expect_job "$name" v3
    done
}
case_no_request_failed() {
    await_load
    echo "$(request_count) requests"
    expect_empty "failed requests" grep -hv ^2 load.1 load.2 load.3
}
run_cases "$@"
touch stop
wait "${helpers[@]}"
