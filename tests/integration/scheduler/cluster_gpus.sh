#!/bin/bash
# Scheduling of GPUs and generic_resources, with CDI files for dummy devices. m1 has no GPU at first, and m2 has two.
. "$(dirname "$0")/../../lib/cluster.sh"
cd "$test_dir" || exit 1
# gpus NODE INDEX...: as nvidia-ctk describes them, by index, by UUID and as "all"
gpus() {
    local i name
    mkdir -p "cdi$1"
    {
        printf 'cdiVersion: 0.5.0\nkind: nvidia.com/gpu\ndevices:\n- {name: all, containerEdits: {env: [ALL=1]}}\n'
        for i in "${@:2}"; do for name in "$i" "GPU-$1-$i"; do
            echo "- {name: '$name', containerEdits: {deviceNodes: [{path: /dev/gpu-m$1-$i, hostPath: /dev/zero}]}}"
        done; done
    } >spec && mv spec "cdi$1/nvidia.yaml"
}
gpus 2 0 1
machine_on 1
ORLOP_CDI_DIRS=$test_dir/cdi1 machine_boot 1
expect_code 0 on 1 orlop init --address "$(address 1)"
machine_on 2
ORLOP_CDI_DIRS=$test_dir/cdi2 machine_join 2 node
wait_until 60 cluster_is 2 1 || fail "m2 does not join"
orlop() { on 1 env orlop "$@"; }
import busybox
# app REPLICAS RESERVATIONS [VERSION]
app() {
    cat >compose.yaml <<YAML
name: ml
services:
  job:
    image: busybox
    command: [sleep, "9999${3-}"]
    stop_signal: SIGKILL
    deploy: {replicas: $1, update_config: {monitor: 1ms}, resources: {reservations: {$2}}}
YAML
}
reserve() { echo "generic_resources: [{discrete_resource_spec: {kind: $1, value: $2}}]"; }
devices() { for i in $(seq "$1"); do orlop exec -T --index "$i" job ls /dev; done | sed -n 's/^gpu-//p' | sort | xargs; }
has_devices() { [ "$(devices "$1")" = "$2" ]; }
variable() { orlop exec -T job cat /proc/1/environ | tr '\0' '\n' | grep ^DOCKER_RESOURCE; }

echo "== shared"
app 3 "devices: [{capabilities: [gpu], count: 1}]"
expect_code 0 orlop up
expect "three containers on two GPUs" "m2-0 m2-0 m2-1" "$(devices 3)"
expect_code 0 orlop down

echo "== counted"
app 1 "$(reserve licence 2)"
expect_code 0 orlop node label m1 resource.licence=3
expect_code 0 orlop up
expect "the variable" DOCKER_RESOURCE_LICENCE=2 "$(variable)"
expect_code 6 orlop scale job=2
expect_code 0 orlop down

echo "== reserved"
app 1 "$(reserve NVIDIA-GPU 2)"
expect_code 0 orlop up
expect "both GPUs" "m2-0 m2-1 DOCKER_RESOURCE_NVIDIA-GPU=0,1" "$(devices 1) $(variable)"
expect_code 0 orlop down
app 2 "$(reserve gpu 1)"
expect_code 0 orlop up
app 2 "$(reserve gpu 1)" 2
expect_code 0 orlop up
expect "after an update without a spare GPU" "m2-0 m2-1" "$(devices 2)"
expect_code 0 orlop sim 'nodes 2' 'nodes 1 gpus=2' up
expect_code 6 orlop sim 'nodes 2' 'nodes 1 gpus=1' up
expect_code 0 orlop backup state --unencrypted saved
expect_code 0 orlop restore --force saved
expect_code 6 orlop scale job=3
expect_match "why" "1 without the GPUs or devices that it needs, 1 with too few unreserved generic_resources" "$(orlop why job)"

echo "== a driver is installed, and a node fails"
gpus 1 0 1 2
wait_until 60 has_devices 3 "m1-0 m2-0 m2-1" || fail "the new GPUs are not used: $(orlop why job)"
machine_kill 2
wait_until 60 has_devices 3 "m1-0 m1-1 m1-2" || fail "no failover: $(orlop why job)"
