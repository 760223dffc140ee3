#!/bin/bash
# One file on one node, by a tenant whose containers are processes and by one whose are machines: each finds its own by
# the same names, and nothing of the other. Then `orlop run` and `attach` in a machine: streams, exit code, terminal.
ORLOP_TEST_PATIENCE=${ORLOP_TEST_PATIENCE:-5}
export ORLOP_TEST_PATIENCE
. "$(dirname "$0")/../../lib/node.sh"
[ -x /usr/bin/qemu-system-x86_64 ] || { echo "SKIP: there is no qemu-system-x86_64"; exit 77; }
ORLOP_MICROVM_KERNEL=$("$test_root/tests/vm/kernel") || { echo "SKIP: there is no kernel for guests"; exit 77; }
export ORLOP_MICROVM_KERNEL
pty=$ORLOP_BUILD/tests/lib/ptyrun
cd "$test_dir" || exit 1
cat >compose.yaml <<'YAML'
name: shop
services:
  web:
    image: busybox
    command: [sh, -c, 'mkdir /w; echo "$$WHO" >/w/name; httpd -h /w; read -r x; echo "got $$x"; exit 7']
    environment: [WHO]
    stdin_open: true
    mem_limit: 128m
    stop_grace_period: 1s
YAML
orlop dev --detach --microvm-emulation || fail "dev --microvm-emulation"
import busybox
orlop tenant create boxes --isolation container >/dev/null || fail "tenant create boxes"
orlop tenant create machines --isolation microvm >/dev/null || fail "tenant create machines"
of() { orlop --tenant "$@"; }
inside() { of "$1" exec -T web "${@:2}"; }
for t in boxes machines; do WHO=$t of $t up -d >up.out 2>&1 || fail "up of $t: $(cat up.out)"; done
own() { [ "$(inside "$1" wget -qO- http://web/name 2>/dev/null)" = "$1" ]; }
for t in boxes machines; do
    wait_until 60 own $t || fail "$t does not find its own web: $(of $t why web)"
    expect "containers of $t" "shop-web-1" "$(of $t ps -a --format json | sed -n 's/.*"name": *"\([^"]*\)".*/\1/p' | xargs)"
done
expect_empty "containers of no tenant" eval "orlop ps -a --format json | tr -d ' \n[]'"
here=$(cat /proc/sys/kernel/random/boot_id)
expect "the kernel of boxes" "$here" "$(inside boxes cat /proc/sys/kernel/random/boot_id)"
[ "$(inside machines cat /proc/sys/kernel/random/boot_id)" != "$here" ] || fail "machines has the node's kernel"
expect_match "its processes" "is a micro-VM" "$(orlop --tenant machines top web 2>&1)"
jail=$(for pid in $(node_processes); do grep -qsx orlop-vm "/proc/$pid/comm" && readlink "/proc/$pid/fd/1"; done)
expect_match "its jail has a relay: QEMU can open a terminal there" '^pipe:' "$jail"
address() { inside "$1" hostname -i | awk '{print $1}'; }
expect "its own address" boxes "$(inside boxes wget -qO- "http://$(address boxes)/name")"
expect_match "boxes does not reach machines" "Connection refused" "$(inside boxes wget -qO- "http://$(address machines)/name" 2>&1)"
expect_match "machines does not reach boxes" "Connection refused" "$(inside machines wget -qO- "http://$(address boxes)/name" 2>&1)"

# At the streams of its own process, until it ends.
expect_code 7 of machines attach web <<<"this"
expect "attach" "got this" "$out"
expect_code 3 of machines run --quiet --rm -T web sh -c 'wc -l; exit 3' <<<$'a\nb'
expect "run, its standard input" 2 "$(tr -d ' ' <<<"$out")"
cat >keys <<'KEYS'
expect #
send stty size\n
expect 30 90
size 31 91
send sh -c 'echo rea""dy; exec sleep 100'\n
expect ready
send \x03
expect #
send stty size; exit 4\n
expect 31 91
eof
KEYS
"$pty" 30 90 "$ORLOP_BUILD/cli/orlop" --tenant machines run --quiet --rm web sh <keys >/dev/null
expect "the terminal's exit code" 4 $?
for t in boxes machines; do of $t down >/dev/null 2>&1 || fail "down of $t"; done
node_stop
