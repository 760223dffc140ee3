#!/bin/bash
# Sandboxes and templates of the previous release keep their files after an upgrade. After a change of the guest
# kernel, Orlop warms a template again by itself.
# shellcheck source=tests/lib/older.sh
. "$(dirname "$0")/../lib/older.sh"
build_older
ORLOP_TEST_PATIENCE=${ORLOP_TEST_PATIENCE:-2}
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../lib/cluster.sh"
# shellcheck source=tests/lib/sandbox.sh
. "$test_root/tests/lib/sandbox.sh"
require_guests
export ORLOP_MICROVM_EMULATION=1
cd "$test_dir" || exit 1
o() { on 1 orlop "$@"; }
acme() { o --tenant acme "$@"; }
node() { on 1 node "$@"; }
restart_with() { # BUILD
    local m
    for m in 1 2; do machine_kill $m; done
    for m in 1 2; do orlop_build[$m]=$1 && machine_boot $m; done
    wait_until 60 cluster_is 2 1 || fail "the nodes do not return"
}
expect_file() { # TEMPLATE FILE CONTENT
    local id
    id=$(acme sandbox create "$1") || fail "no sandbox from $1"
    expect "$2 of $1" "$3" "$(acme sandbox exec "$id" cat "$2")"
    expect_code 0 acme sandbox rm "$id"
}

orlop_build[1]=$ORLOP_OLDER orlop_build[2]=$ORLOP_OLDER
cluster_new 2 1
expect_code 0 o image import "$images/base.tar" base
expect_code 0 o tenant create acme --disk 10g
expect_code 0 acme sandbox template create base --image base --memory 192m --disk 64m
expect_code 0 acme sandbox template create warm --image base --memory 192m --disk 64m --start '[ -e word ] || echo warm >word' --ready 'test -s word && sync'
variables=$(acme sandbox env) || fail "sandbox env"
eval "$variables"
paused=$(acme sandbox create) || fail "sandbox create"
expect_code 0 acme sandbox exec "$paused" sh -c 'echo paused >word'
sdk 'await Sandbox.createSnapshot(args[0], {name: "saved", requestTimeoutMs: 600000})' "$paused" || fail "the snapshot"
expect_code 0 acme sandbox pause "$paused"

echo "== the upgrade"
restart_with "$ORLOP_BUILD"
wait_until 60 o tenant update acme --keep-sandboxes yes || fail "tenant update"
eventually '^2$' acme sandbox ls --format '{{.Copies}}'
expect_code 0 acme sandbox resume "$paused"
expect "the paused sandbox's file" paused "$(acme sandbox exec "$paused" cat word)"
expect_code 0 acme sandbox rm "$paused"
expect_file saved word paused
expect_file warm word warm

echo "== another guest kernel, which cannot load the saved memory"
expect_code 0 acme sandbox template create slow --image base --memory 192m --disk 64m \
    --start 'sleep 3; cat /proc/sys/kernel/random/boot_id >/dev/shm/boot' --ready 'test -s /dev/shm/boot'
boot_of_new_sandbox() {
    local id
    id=$(acme sandbox create slow) && acme sandbox exec "$id" cat /dev/shm/boot && acme sandbox rm "$id" >/dev/null
}
first=$(boot_of_new_sandbox) || fail "no sandbox"
cp -a "${ORLOP_MICROVM_KERNEL%/boot/*}" kernel
ORLOP_MICROVM_KERNEL=$test_dir/kernel/boot/${ORLOP_MICROVM_KERNEL##*/}
echo >>"$ORLOP_MICROVM_KERNEL"
restart_with "$ORLOP_BUILD"
expect_code 0 o node cordon m2
second=$(boot_of_new_sandbox) || fail "create has returned before the sandbox was ready"
[ "$second" != "$first" ] || fail "the test has not changed the kernel"
eventually '^slow .* warm ' acme sandbox template ls
expect "the boot of two sandboxes" "$(boot_of_new_sandbox)" "$(boot_of_new_sandbox)"
