#!/bin/bash
# Containers reach each other at each step of an upgrade from release 0.3.0 (or the build ORLOP_OLDER), and nodes
# that do not respond to probes are neither reported nor avoided. `data ls` lists the data of old nodes, without a size.
# shellcheck source=tests/lib/older.sh
. "$(dirname "$0")/../../lib/older.sh"
older_version=0.3.0 build_older
# shellcheck source=tests/lib/paths.sh
. "$(dirname "$0")/../../lib/paths.sh"
orlop_build[1]=$ORLOP_OLDER orlop_build[2]=$ORLOP_OLDER
cluster_new 3 1 # m3 is new, and joins an old scheduler
mesh_up
check_mesh() {
    for m in 1 2 3; do wait_until 60 served_by $m "m1 m2 m3" || fail "requests from m$m $1"; done
}
processes() { for role in anchor keeper proxy scheduler agent; do as "$1" holder $role; done; }
has_ended() { [ -z "$(processes "$1")" ]; }
upgrade() {
    local old
    mapfile -t old < <(processes "$1")
    kill -STOP "${old[@]}" # or the keeper would restart the anchor
    kill -KILL "${old[@]}"
    orlop_build[$1]=$ORLOP_BUILD
    wait_until 30 has_ended "$1" || fail "the processes of m$1 do not exit"
    machine_boot "$1"
    wait_until 60 cluster_is 3 1 || fail "m$1 does not return"
}
check_mesh "with an old scheduler"
expect_code 0 on 1 orlop -p notes -f - up <<<'{volumes: {data: {}}, services: {db: {image: busybox, command: [sleep, 1d],
    stop_signal: KILL, volumes: ["data:/data"], deploy: {mode: global}}}}'
volumes() { on 1 orlop data ls notes --format '{{.Kind}} {{.Node}} {{.State}} {{.Size}},' | sed -n 's/^volume //p' | xargs; }
upgrade 1
check_mesh "with a new scheduler"
eventually '^m1 in use 0 B, m2 in use unknown, m3 in use 0 B,$' volumes

# A dual-stack service avoids the old node, which still forwards its published port.
cat >"$test_dir/six.yaml" <<'YAML'
services:
  web: {image: busybox, command: [nc, -ll, -p, "80", -e, echo, six], stop_signal: KILL, ports: ["8086:80"], deploy: {mode: global}}
networks: {default: {enable_ipv6: true}}
YAML
six() { on 1 orlop -p six -f "$test_dir/six.yaml" "$@"; }
six_runs_on() { [ "$(six ps | grep -ow 'm[123]' | sort | xargs)" = "$1" ]; }
six_responds() { [ "$(busybox nc -w 3 "$(address 2)" 8086 </dev/null)" = six ]; }
wait_until 60 six up -d || fail "up with IPv6: $(six up -d 2>&1)"
wait_until 60 six_responds || fail "the old node does not forward the port: $(six why)"
wait_until 60 six_runs_on "m1 m3" || fail "dual-stack replicas: $(six ps)"

# By the time that a real fault is reported, a false one about m2 would be too.
drop "iifname . oifname { m1 . m3, m3 . m1 }"
await_problem "node m3 cannot reach node m1"
! reported "reach node m2|more such links" || fail "the old node is reported: $(on 1 orlop status)"
wait_until 30 served_by 3 "m2 m3" || fail "m3 avoids the old node"
repair
await_paths_ok
upgrade 2
check_mesh "after the upgrade"
eventually '^m1 in use 0 B, m2 in use 0 B, m3 in use 0 B,$' volumes
wait_until 60 six_runs_on "m1 m2 m3" || fail "the upgraded node gets no dual-stack replica: $(six ps)"
