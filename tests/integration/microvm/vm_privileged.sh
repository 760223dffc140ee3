#!/bin/bash
# A privileged micro-VM with read-only bind mounts: root of the guest gains nothing on the node, and cannot change the
# sources. Also `doctor --microvm` without a kernel, and the reservation of a large guest.
# shellcheck disable=SC2016 # the guest's shell expands those
# shellcheck source=tests/lib/microvm_node.sh
. "$(dirname "$0")/../../lib/microvm_node.sh"

ORLOP_MICROVM_KERNEL=/nowhere/vmlinuz expect_code 1 orlop doctor --microvm
expect_match "doctor" '^lacks +microvm .*/nowhere/vmlinuz' "$out"

mkdir -p 'my site/sub'
echo one >'my site/sub/page' && chown 5:6 'my site/sub/page' && chmod 640 'my site/sub/page'
echo secret >outside && ln -s "$PWD/outside" 'my site/link'
echo setting >app.conf
mkfifo fifo
service() { echo "services: {vm: {image: busybox, isolation: microvm, init: true, command: sleep inf, $1}}" >compose.yaml; }
refused() { # KEYS MESSAGE
    service "$1"
    ! out=$(orlop up --wait 2>&1) || fail "$1 was accepted"
    expect_match "$1" "$2" "$out"
    orlop down >/dev/null 2>&1
}
vm() { orlop exec -T vm sh -c "$1"; }

refused 'volumes: ["./app.conf:/a"]' 'cannot write to a bind mount'
refused 'volumes: ["./fifo:/a:ro"]' 'fifo into the micro-VM: it is not a regular file or a directory'
refused 'mem_limit: 65536g' "needs $(((65536 << 10) + 64 + (65536 << 2))) MiB"

service 'mem_limit: 160m, privileged: true, volumes: ["./my site:/site:ro", "./app.conf:/etc/app.conf:ro"]'
expect_code 0 orlop up --wait
expect "a directory and a file" "one setting 5 6 640" "$(vm 'cat /site/sub/page /etc/app.conf; stat -c "%u %g %a" /site/sub/page' | xargs)"
expect_code 1 vm 'cat /site/link'
expect_code 0 vm 'cat /proc/sys/kernel/random/boot_id'
[ "$out" != "$(</proc/sys/kernel/random/boot_id)" ] || fail "it runs on the host's kernel, which the next command would change"
expect_code 0 vm 'mount -t tmpfs none /tmp && echo 7 >/proc/sys/vm/swappiness && mkdir /sys/fs/cgroup/own && head -c 1 /dev/vda >/dev/null'
expect_code 1 vm 'mount -o remount,rw /site; touch /site/new'

vm 'touch /tmp/running; exec sleep inf' >/dev/null 2>&1 &
wait_until 60 vm 'test -e /tmp/running' || fail "exec"
confinement() { for pid in $(pids_of orlop-vm) $(pids_of qemu); do grep -E '^(CapPrm|NoNewPrivs|Seccomp):' "/proc/$pid/status"; done | sort -u | xargs; }
expect "the jail's processes" "CapPrm: 0000000000000000 NoNewPrivs: 1 Seccomp: 2" "$(confinement 2>/dev/null)"
for list in $(node_cgroups -name devices.list); do # cgroup v1
    [ -z "$(cat "${list%/*}/cgroup.procs")" ] || expect_empty "the jail's device rules" grep '^a' "$list"
done

# The guest has cached the disk, so it can resume only if the new copy is identical.
expect_code 0 orlop snapshot create vm --memory --name m
expect_code 0 orlop restore --from m --no-snapshot --yes
expect_match "unchanged sources" 'resumed from saved memory' "$out"
wait
touch -r 'my site/sub/page' stamp && echo two >'my site/sub/page' && touch -r stamp 'my site/sub/page'
expect "a running guest keeps its copy" one "$(vm 'cat /site/sub/page')"
is_settled() { prints_nothing ls "$ORLOP_STATE_DIR/swaps"; }
wait_until 60 is_settled || fail "the rollback does not end"
expect_code 0 orlop restore --from m --no-snapshot --yes
expect_match "changed sources" 'restarted from its files' "$out"
expect "each start makes a new copy" two "$(vm 'cat /site/sub/page')"
expect_code 0 orlop down -v
node_stop
