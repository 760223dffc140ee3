# Sourced by the parts `apps` and `nodes` of tests/bench/growth: a cluster with many apps, and the cost of updating one of them.
#
# Each app has a route, a volume, a secret, a config, a health check every 30 s, and two or three containers. An update changes the
# config, which replaces the web container. Its cost is the CPU time of the client, and of all nodes' daemons and their child
# programs. A minute with 20 updates is compared with the quieter of two idle minutes, so that delayed cleanup counts, and periodic
# work cancels out. Needs root, HAProxy and `busybox`.
# shellcheck shell=bash
# shellcheck disable=SC2154 # variables of lib.sh
export ORLOP_BUILD=$build
# shellcheck source=tests/lib/cluster.sh
. "$bench_dir/../lib/cluster.sh"
updates=20 window_s=60 settle_s=20 parallel_deployments=4
cd "$test_dir" || exit 1
o() { on 1 orlop "$@" </dev/null; }

# --- meters ---

cgroup_root=$(findmnt -nt cgroup2 -o TARGET | head -n 1)
own_cgroup=$cgroup_root$(sed -n 's/^0:://p' /proc/self/cgroup)
meter=$cgroup_root/${test_dir##*/}-meter
mkdir "$meter" || fail "cannot create a cgroup"
test_cleanup() { echo $$ >"$own_cgroup/cgroup.procs" && wait_until 20 rmdir "$meter"; }

# metered COMMAND...: counts its CPU time, and that of the daemons that it starts. Containers have their own cgroups.
metered() {
    echo $BASHPID >"$meter/cgroup.procs"
    "$@"
    echo $BASHPID >"$own_cgroup/cgroup.procs"
}
# Prints the time in seconds, the CPU milliseconds so far, and the KiB that the machines have sent.
read_meters() {
    awk -v now="$EPOCHREALTIME" '$1 == "usage_usec" {cpu = $2} $1 ~ /^m[0-9]+:$/ {sent += $2}
        END {printf "%s %.3f %.3f\n", now, cpu / 1000, sent / 1024}' "$meter/cpu.stat" /proc/self/net/dev
}
# consumption COMMAND...: prints the differences of read_meters.
consumption() {
    local before
    before=$(read_meters)
    "$@" >&2
    echo "$before $(read_meters)" | awk '{print $4 - $1, $5 - $2, $6 - $3}'
}

# --- apps ---

# write_app NAME VERSION REPLICAS-OF-WORKER
write_app() {
    mkdir -p "apps/$1"
    echo "key of $1" >"apps/$1/key"
    yes "version $2" | head -n 100 >"apps/$1/settings"
    cat >"apps/$1/compose.yaml" <<YAML
x-common: &common {image: busybox, restart: unless-stopped, stop_signal: SIGKILL}
services:
  db: {<<: *common, command: [sleep, 1000d], volumes: ["data:/data"]}
  worker: {<<: *common, command: [sleep, 1000d], scale: $3}
  web:
    <<: *common
    command: [httpd, -f, -h, /etc]
    secrets: [key]
    configs: [settings]
    depends_on: [db]
    healthcheck: {test: [CMD, "true"], interval: 30s, start_period: 60s, start_interval: 200ms}
    deploy: {update_config: {monitor: 1ms, order: start-first}}
    x-orlop: {route: "http://$1.test"}
volumes: {data: }
secrets: {key: {file: key}}
configs: {settings: {file: settings}}
YAML
}
deploy() { o -f "apps/$1/compose.yaml" up >"apps/$1/log" 2>&1 || fail "cannot deploy $1: $(cat "apps/$1/log")"; }

# deploy_every STEP FIRST END
deploy_every() {
    local i
    for ((i = $2; i < $3; i += $1)); do
        write_app "app$i" 0 $((i % 2))
        deploy "app$i"
    done
}
apps=0
grow_to_apps() {
    local i pids=()
    for ((i = 0; i < parallel_deployments; i++)); do
        deploy_every $parallel_deployments $((apps + i)) "$1" &
        pids+=($!)
    done
    for i in "${pids[@]}"; do wait "$i" || exit 1; done
    apps=$1
}

remove_apps() {
    while ((apps > 0)); do expect_code 0 o -p "app$((--apps))" down --volumes; done
}

grow_to_nodes() {
    local m
    for ((m = ${#machines[@]} + 1; m <= $1; m++)); do
        machine_on $m
        metered machine_join $m node
    done
    wait_until 120 cluster_is "$1" 3 || fail "the nodes do not come up: $(o node ls)"
}

prepare_cluster() {
    expect_code 0 o image import "$images/busybox.tar" busybox
    expect_code 0 o route set --node m1
}

# --- measurements ---

version=0
# The apps take turns, so that the result does not depend on one placement. The client joins the meter last,
# so that the shell's own work is not counted.
update() {
    local i=$((++version % apps))
    write_app "app$i" $version $((i % 2))
    # shellcheck disable=SC2016 # for the inner shell
    on 1 sh -c 'echo $$ >"$0" && exec orlop -f "$1" up' "$meter/cgroup.procs" "apps/app$i/compose.yaml" \
        </dev/null >"apps/app$i/log" 2>&1 || fail "cannot update app$i: $(cat "apps/app$i/log")"
}
update_at_intervals() {
    local i
    for ((i = 0; i < updates; i++)); do
        sleep $((window_s / updates)) &
        update
        wait $!
    done
}

# measure_update NAME: sets cpu_ms.
measure_update() {
    local sent_kib
    update
    sleep $settle_s
    consumption sleep $window_s >before
    consumption update_at_intervals >busy
    consumption sleep $window_s >after
    # A disturbance of the idle minute would make the updates look cheaper.
    sort -g -k 2 before after | head -n 1 >idle
    read -r cpu_ms sent_kib < <(paste idle busy |
        awk -v n=$updates '{printf "%.0f %.0f\n", ($5 - $4 * $2 / $1) / n, ($6 - $4 * $3 / $1) / n}')
    figure "growth.update-$1" "$cpu_ms" ms
    [ ${#machines[@]} = 1 ] || figure "growth.update-$1-sent" "$sent_kib" KiB
    echo "   idle before and after: $(awk '{printf "%.1f ", $2 / $1}' before after)ms/s"
}
