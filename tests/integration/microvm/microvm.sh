#!/bin/bash
# Micro-VMs: what a node says that runs none, or has no kernel for them; then the shop with its API and Redis each
# behind a kernel of their own, emulated where there is no KVM: names, health, exec, logs, limits, scaling, copies, a killed
# agent, keeper and anchor, a volume that outlives its machine, snapshots, and nothing left.
ORLOP_TEST_PATIENCE=${ORLOP_TEST_PATIENCE:-5}
. "$(dirname "$0")/../../lib/node.sh"
[ -x /usr/bin/qemu-system-x86_64 ] || { echo "SKIP: there is no qemu-system-x86_64"; exit 77; }
kernel=$("$test_root/tests/vm/kernel") || { echo "SKIP: there is no kernel for guests"; exit 77; }
cp -r "$test_root/deploy/examples/shop" "$test_dir/shop"
cd "$test_dir/shop" || exit 1
patient compose.yaml
printf 'services: {a: {image: busybox, isolation: microvm, command: [no-such-program]}}\n' >a.yaml

node_start
import busybox
class=$(orlop node inspect "$(orlop node ls | awk 'NR == 2 {print $1}')" | sed -n 's/.*"microvms": *"\([^"]*\)".*/\1/p')
if [ "$class" != kvm ]; then
    expect_code 6 orlop -f a.yaml up
    expect_match "a node without KVM" 'a requires a micro-VM, which node .* cannot run: ' "$out"
    orlop -f a.yaml down >/dev/null || fail "down"
fi
node_stop

export ORLOP_MICROVM_KERNEL=/nowhere/vmlinuz
orlop dev --detach --microvm-emulation || fail "dev --microvm-emulation"
expect_code 6 orlop -f a.yaml up
expect_match "no kernel" '/nowhere/vmlinuz' "$out"
orlop -f a.yaml down >/dev/null || fail "down"
node_stop

export ORLOP_MICROVM_KERNEL=$kernel
orlop dev --detach --microvm-emulation || fail "dev --microvm-emulation"
import nginx redis shop-api
expect_code 6 orlop -f a.yaml up
expect_match "a program that the image does not have" '"no-such-program": executable file not found in \$PATH' "$out"
orlop -f a.yaml down >/dev/null || fail "down"

export COMPOSE_FILE=compose.yaml:microvm.yaml
orlop up --scale api=1 --wait >"$test_dir/up.out" 2>&1 || fail "up: $(cat "$test_dir/up.out")"
ask() { curl -fsS --max-time 60 http://127.0.0.1:8080/api/; }
counter() { ask | sed -n 's/.*"visits": *\([0-9]*\).*/\1/p'; }
# The first answer counts: each one raises it. An emulated guest may take longer than nginx waits for it.
counted() { n=$(counter) && [ -n "$n" ]; }
rises() {
    wait_until 120 counted || fail "$1: the shop does not answer"
    [ "$n" -gt "$2" ] || fail "$1: the counter does not rise: $2, $n"
}
rises "up" 0
rises "up" "$n"

# A kernel of its own, with the memory that the file says. The API has found it by its name.
boot_id() { orlop exec -T redis cat /proc/sys/kernel/random/boot_id; }
first=$(boot_id)
[ "$first" != "$(cat /proc/sys/kernel/random/boot_id)" ] || fail "redis has the node's kernel"
total=$(orlop exec -T redis awk '/^MemTotal/ {print int($2 / 1024)}' /proc/meminfo)
{ [ "$total" -gt 150 ] && [ "$total" -le 256 ]; } || fail "of 256 MiB the guest sees $total"
expect "its own name" shop-redis-1 "$(orlop exec -T redis hostname)"
expect_code 7 orlop exec -T redis sh -c 'exit 7'
expect "exec stdin" abc "$(printf abc | orlop exec -T redis cat)"
expect_match "logs" 'Ready to accept connections' "$(orlop logs redis)"
expect_match "its traffic" '^[1-9][0-9.]*k*B / [1-9][0-9.]*k*B$' "$(orlop stats --no-stream --format '{{.NetIO}}' redis)"

# Files, by the guest itself: contents, owner and mode, in both directions.
mkdir "$test_dir/in" && head -c 3000000 /dev/urandom >"$test_dir/in/data" && chmod 604 "$test_dir/in/data" && chown 5:6 "$test_dir/in/data"
orlop cp -a "$test_dir/in" redis:/tmp/there || fail "cp to a micro-VM"
expect "owner and mode there" '5 6 604' "$(orlop exec -T redis stat -c '%u %g %a' /tmp/there/data)"
orlop cp -a redis:/tmp/there "$test_dir/back" || fail "cp from a micro-VM"
cmp "$test_dir/in/data" "$test_dir/back/data" || fail "what comes back is something else"
expect "owner and mode here" '5 6 604' "$(stat -c '%u %g %a' "$test_dir/back/data")"
expect_code 1 orlop cp redis:/no/such "$test_dir/none"
expect_match "a file that is not there" '/no/such: No such file' "$out"

orlop scale api=2 --wait >/dev/null || fail "scale api=2"
answer() { [ "$(for _ in $(seq 20); do ask | sed -n 's/.*"replica": *"\([^"]*\)".*/\1/p'; done | sort -u | wc -l)" = "$1" ]; }
wait_until 60 answer 2 || fail "two replicas should answer"

# The third machine of a kind need not boot: it is a copy of the second, with a name and an address of its own.
orlop scale api=3 --wait >/dev/null || fail "scale api=3"
copies=$(for pid in $(node_processes); do tr '\0' ' ' 2>/dev/null <"/proc/$pid/cmdline"; echo; done | grep -c -- '^qemu.* -incoming defer')
[ "$copies" -ge 1 ] || fail "three machines of a kind, and none is a copy: $(node_logs)"
wait_until 60 answer 3 || fail "three replicas should answer"

# Who runs it may die: it does not notice.
for role in agent keeper anchor; do
    old=$(holder $role)
    kill -9 "$old"
    another() { local now; now=$(holder $role) && [ -n "$now" ] && [ "$now" != "$old" ]; }
    wait_until 30 another || fail "there is no other $role"
done
same() { [ "$(boot_id 2>/dev/null)" = "$first" ]; }
wait_until 60 same || fail "redis is another machine after the kills: $(boot_id)"
rises "after the kills" "$n"

# Another machine, the same disk.
orlop restart redis --wait >/dev/null 2>&1 || orlop restart redis >/dev/null || fail "restart redis"
fresh() { local now; now=$(boot_id 2>/dev/null) && [ -n "$now" ] && [ "$now" != "$first" ]; }
wait_until 120 fresh || fail "redis was not started again"
rises "after a restart" "$n"

# A snapshot has its disks, with what was in its page cache alone.
orlop exec -T redis sh -c 'echo kept | tee /own >/data/mark' && expect_code 0 orlop snapshot create redis --name kept
orlop exec -T redis sh -c 'rm /own /data/mark && sync' && expect_code 0 orlop restore --from kept --no-snapshot --yes
expect "after a rollback" "kept kept" "$(orlop exec -T redis cat /own /data/mark | xargs)"

# With its memory it goes on where it stood (more of that: vm_memory.sh).
is_settled() { prints_nothing ls "$ORLOP_STATE_DIR/swaps"; }
wait_until 60 is_settled || fail "the rollback does not end"
count() { orlop exec -T redis sh -c 'echo >>/dev/shm/count; echo >>/data/count; wc -l </dev/shm/count; wc -l </data/count' | xargs; }
first=$(boot_id)
expect "a counter in memory, and on a disk" "1 1" "$(count)"
expect_code 0 orlop snapshot create redis --memory --name stood
expect "after a snapshot with memory" "2 2" "$(count)"
expect_code 0 orlop restore --from stood --no-snapshot --yes
expect_match "a rollback with memory" 'shop-redis-1 resumed from saved memory' "$out"
expect "what it goes on with" "2 2 $first" "$(count) $(boot_id)"
rises "at its new address" 0

orlop down -v >/dev/null || fail "down -v"
[ -z "$(node_processes)" ] || fail "processes are left: $(node_processes)"
expect_empty "volumes" orlop volume ls -q
expect_absent "links" ' olv' ip -o link show
node_stop
