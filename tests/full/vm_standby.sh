#!/bin/bash
# A micro-VM with a standby: failover from a running node, and from a dead one.
ORLOP_TEST_PATIENCE=${ORLOP_TEST_PATIENCE:-2}
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../lib/cluster.sh"
# shellcheck source=tests/lib/standby.sh
. "$test_root/tests/lib/standby.sh"
if [ ! -x /usr/bin/qemu-system-x86_64 ] || ! ORLOP_MICROVM_KERNEL=$("$test_root/tests/vm/kernel"); then
    echo "SKIP: there is no qemu-system-x86_64, or no kernel for guests"
    exit 77
fi
export ORLOP_MICROVM_KERNEL
cluster_new 3 1
for m in 2 3; do
    machine_stop $m
    expect_code 0 on $m orlop dev --detach --microvm-emulation
done
wait_until 60 cluster_is 3 1 || fail "the nodes do not return: $(o node ls)"
expect_code 0 o image import "$images/busybox.tar" busybox
write_shop 5s '<<: {isolation: microvm, mem_limit: 128m}'
expect_code 0 o up

case_failover_from_a_running_node() {
    await_standby
    put planned
    expect_output 0 'no writes were lost' o failover db
    expect_db "$second" planned
}

case_failover_from_a_dead_node() {
    put copied
    await_copy
    machine_kill "$primary"
    await_down "$primary"
    expect_code 0 o failover --force --yes db
    expect_db "$second" copied
    machine_on "$primary"
    expect_code 0 on "$primary" orlop dev --detach --microvm-emulation
    await_salvage
    await_copy
}

run_cases "$@"
