#!/bin/bash
# What a container sees and may do: identity, capabilities, read-only root, tmpfs, secrets, limits of
# resources, and that the machine's own files are out of its reach.
. "$(dirname "$0")/../../lib/node.sh"
app=$test_dir/c
mkdir "$app" "$app/shared"
cd "$app" || exit 1
node_start
import busybox
echo topsecret >secret
echo fromhost >shared/file
cat >compose.yaml <<'YAML'
name: c
services:
  tight:
    image: busybox
    command: ["sleep", "inf"]
    init: true
    user: "1000:2000"
    hostname: tight-host
    working_dir: /made/for/it
    read_only: true
    cap_drop: [ALL]
    tmpfs: ["/scratch:size=1m,mode=1777", "/own:mode=750,uid=1000,gid=2000"]
    ulimits: {nofile: {soft: 100, hard: 200}, core: 0}
    environment: {SPACES: "b c", EMPTY: ""}
    secrets: [s]
    configs: [{source: c, target: /etc/app.conf, uid: "1000", gid: "2000", mode: 0440}]
  plain:
    image: busybox
    command: ["sleep", "inf"]
    init: true
    volumes: ["./shared:/shared:ro"]
secrets: {s: {file: ./secret}}
configs: {c: {content: "key = $${value}\n"}}
YAML
orlop up >/dev/null 2>&1 || fail "up: $(orlop why c)"
in_tight() { orlop exec tight sh -c "$1" 2>&1; }
in_plain() { orlop exec plain sh -c "$1" 2>&1; }

expect identity "1000 2000" "$(in_tight 'echo $(id -u) $(id -g)')"
expect hostname "tight-host tight-host" "$(in_tight 'echo $(hostname) $(cat /etc/hostname)')"
expect "working directory" /made/for/it "$(in_tight pwd)"
expect environment "b c||" "$(in_tight 'echo "$SPACES|$EMPTY|"')"
expect_absent "no environment of ours" 'orlop|ORLOP' in_tight env
expect limits "100 200 0" "$(in_tight 'echo $(ulimit -Sn) $(ulimit -Hn) $(ulimit -c)')"
expect capabilities "0000000000000000 0000000000000000" \
    "$(in_tight 'echo $(sed -n "s/^Cap\(Eff\|Bnd\):\t//p" /proc/1/status)')"
expect "new privileges, seccomp" "1 2" "$(in_tight 'echo $(sed -n "s/^\(NoNewPrivs\|Seccomp\):\t//p" /proc/self/status)')"
expect_match "root is read-only" "Read-only file system" "$(in_tight 'touch /x')"
expect tmpfs "1" "$(in_tight 'dd if=/dev/zero of=/scratch/f bs=64k count=17 2>/dev/null; du -m /scratch/f | cut -f1')"
expect "tmpfs of its own" "750 1000 2000" "$(in_tight 'stat -c "%a %u %g" /own')"
expect secret "topsecret" "$(in_tight 'cat /run/secrets/s')"
expect config 'key = ${value} 440 1000 2000' "$(in_tight 'echo $(cat /etc/app.conf; stat -c "%a %u %g" /etc/app.conf)')"
expect "pid 1 and its child only" "1 2" "$(in_tight 'cd /proc; for p in [0-9]*; do [ $p -lt 3 ] && echo -n "$p "; done' | sed 's/ $//')"

expect "read-only bind" "fromhost" "$(in_plain 'cat /shared/file')"
expect_match "read-only bind written" "Read-only file system" "$(in_plain 'echo x >/shared/file')"
# Root in a container is not root of the machine. Each probe is harmless if it succeeds: files are opened, and never written.
refused() { expect_output 0 'Operation not permitted|[Pp]ermission denied|Read-only file system' in_plain "! ($1)"; }
refused 'mount -t tmpfs x /tmp'
refused 'unshare -m true'
refused 'true >>/proc/sys/kernel/panic'
[ ! -e /proc/sysrq-trigger ] || refused 'true >>/proc/sysrq-trigger'
refused 'hostname "$(hostname)"'
refused 'mknod /d b 8 0 && true </d'
refused dmesg
refused 'ip link set lo mtu 65536'
refused 'cd /sys/fs/cgroup; [ ! -d cpu ] || cd cpu; mkdir x && rmdir x'
refused 'nsenter -t 1 -m -r/ true'
expect_output 1 "^ls: .*No such file" in_plain "chroot /proc/self/root/../.. ls $test_dir"
cap_sys_boot=22 # hostile/R12 calls reboot(2), with invalid arguments
expect "CAP_SYS_BOOT" 0 "$(in_plain "echo \$((0x\$(sed -n 's/^CapBnd:.//p' /proc/self/status) >> $cap_sys_boot & 1))")"
# What is masked holds nothing of the machine's.
expect_empty "masked files" in_plain 'set -e; for f in keys timer_list interrupts; do [ ! -e /proc/$f ] || head -c 10 /proc/$f; done'
# AppArmor forbids opening this one, so look at what is mounted there: /dev/null.
expect_code 0 in_plain '[ ! -e /proc/kcore ] || [ "$(stat -c "%F %t:%T" /proc/kcore)" = "character special file 1:3" ]'
expect_empty "masked folders" in_plain 'set -e; for d in /sys/firmware /proc/acpi; do [ ! -e $d ] || ls -A $d; done'
# No descriptor of ours: 0, 1, 2 and the one that ls reads with.
expect "descriptors" "0 1 2 3" "$(in_plain 'ls /proc/self/fd' | tr '\n' ' ' | sed 's/ $//')"
orlop down >/dev/null 2>&1 || fail down
node_stop
