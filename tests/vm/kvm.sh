#!/bin/bash
# tests/vm/kvm.sh STEP: micro-VMs under real KVM, in the guest. The steps of one boot share a node, in the order of `tests`.
# shellcheck disable=SC2016,SC2154 # the guests' shells expand those; root is from /job/environment
set -u
[ -e /job/environment ] || { echo "$0 changes the whole machine, so it runs only in the guest of tests/vm/run" >&2; exit 2; }
# shellcheck source=tests/lib/expect.sh
. "$(dirname "$0")/../lib/expect.sh"
PATH=$ORLOP_BUILD/cli:$PATH
mkdir -p /tmp/t && cd /tmp/t || exit 1
trap '[ $? = 0 ] || tail -n 15 /run/orlop/logs/agent.log' EXIT

ok() { expect_code 0 "$@"; }
vm() { orlop exec -T --index "$1" vm sh -c "$2"; }
warm_pids() { pgrep -f '^qemu.*-incoming defer'; }
cgroup_of() { echo "/sys/fs/cgroup$(sed -n 's/^0:://p' "/proc/$1/cgroup")"; }
expect_clock() { # REPLICA
    local from=$EPOCHSECONDS is
    is=$(vm "$1" 'date +%s')
    # A busy host delays the message that sets the clock. A clock that is not set lags by more after `skip_ahead`.
    ((is >= from - 300 && is <= EPOCHSECONDS + 1)) || fail "the guest's clock is $is, not between $from and $EPOCHSECONDS"
}
skip_ahead() { ok date -s '+10 minutes'; }
expect_distinct() { # REPLICAS
    local i
    expect "distinct random numbers and boot IDs" $((2 * $1)) "$(for ((i = 1; i <= $1; i++)); do
        vm $i 'head -c 16 /dev/urandom | md5sum; cat /proc/sys/kernel/random/boot_id'
    done | sort -u | wc -l)"
}
clocksource=/sys/devices/system/clocksource/clocksource0/current_clocksource

step_node() {
    ok modprobe -a kvm_amd tun
    mv /boot/vmlinuz "/boot/vmlinuz-$(uname -r)"
    cp -rn /job/lib/. /usr/lib/x86_64-linux-gnu # the libraries that another Debian release lacks
    [ ! -e /job/kernel.deb ] || ok dpkg -i /job/kernel.deb
    echo "Linux $(uname -r), QEMU $(dpkg-query -Wf '${Version}' qemu-system-x86)"
    ok "$ORLOP_BUILD/tests/vm/has_kvm"
    ok orlop dev --detach
    ok orlop image import "$ORLOP_TEST_IMAGES/busybox.tar" busybox
    expect_match "KVM is detected" '"microvms": "kvm"' "$(orlop node inspect guest)"
    cat >compose.yaml <<'YAML'
services:
  peer: {image: busybox, init: true, command: httpd -f -h /etc}
  vm:
    image: busybox
    isolation: microvm
    mem_limit: 160m
    volumes: [/data]
    ports: ["8080:80"]
    command: [sh, -c, 'trap exit TERM; httpd -h /etc; echo hello; sleep 99999 & wait']
YAML
}

step_cold() {
    local qemu kernel
    ok orlop up --wait
    qemu=$(pgrep -f '^qemu.*-accel kvm') || fail "no QEMU uses KVM"
    expect_code 7 vm 1 "ls /sys/class/rtc; cat $clocksource /proc/cpuinfo /proc/version; wget -qO- http://peer/hostname; exit 7"
    expect_match "the clock source" '^kvm-clock$' "$out"
    expect_match "an RTC, without which the boot stalls" '^rtc0$' "$out"
    expect_match "the CPU's flags" '^flags.* sse2' "$out"
    expect_empty "nested virtualization" grep -owE 'svm|vmx' <<<"$out"
    expect_match "a peer by name" '^t-peer-1$' "$out"
    [ -e /job/kernel.deb ] && kernel='[0-9.]*-orlop' || kernel=$(uname -r | tr + .)
    expect_match "the kernel that Orlop finds" "^Linux version $kernel " "$out"
    has_logged() { orlop logs vm | grep hello; }
    wait_until 60 has_logged || fail "logs"
    expect "the published port" t-vm-1 "$(curl -fsS http://127.0.0.1:8080/hostname)"
    expect "the limit includes page tables" $(((160 + 52 << 20) + (160 << 12))) "$(cat "$(cgroup_of "$qemu")/memory.max")"
}

# Linux 6.1 has a thread of KVM in QEMU's cgroup, which does not freeze.
step_pause() {
    ok orlop pause vm
    ok orlop unpause vm
    ok vm 1 true
}

step_warm() {
    ok orlop scale vm=2 --wait # creates the template
    skip_ahead
    ok orlop scale vm=3 --wait
    expect "warm starts" 1 "$(warm_pids | wc -l)"
    expect_clock 3
    expect_distinct 3
    ok vm 3 'dd if=/dev/zero of=/dev/shm/fill bs=1M count=16'
    expect_match "huge pages" 'ShmemPmdMapped: *[1-9]' "$(cat "/proc/$(warm_pids)/smaps_rollup")"
}

# PSS of QEMU and orlop-vm without the guests' memory, and the kernel memory of their cgroups.
report_overhead() {
    local qemu
    for qemu in $(pgrep ^qemu); do
        cat "/proc/$qemu/smaps" "/proc/$(($(ps -o ppid= "$qemu")))/smaps" "$(cgroup_of "$qemu")/memory.stat"
    done | awk '/^Size:/ {size = $2} /^Pss:/ && size != 160 * 1024 {pss += $2}
        /^Anonymous:/ && size != 160 * 1024 {own += $2} /^kernel / {kernel += $2 / 1024; n++} END {
        each = (pss + kernel) / n / 1024
        printf "PSS %.1f MiB, of which %.1f cannot be shared; kernel %.1f MiB\n", pss / n / 1024, own / n / 1024, kernel / n / 1024
        printf "result vm.kvm-memory-each-of-%d %.1f MiB aim <= 25 %s\n", n, each, each <= 25 ? "met" : "missed"}'
}
step_overhead() { report_overhead; }

step_replicas() {
    ok orlop scale vm=4 --wait
    expect "warm starts" 2 "$(warm_pids | wc -l)"
    expect_distinct 4
    report_overhead
    expect_code 137 vm 4 'fill() { dd if=/dev/zero of=/dev/null bs=100M count=99; }; fill & fill || exit; wait $!'
    ok vm 4 true
    ok orlop scale vm=2 --wait
}

step_snapshots() {
    ok vm 1 'echo old | tee /dev/shm/x /data/x'
    ok orlop snapshot create vm --memory --name m
    ok vm 1 'rm /dev/shm/x /data/x'
    skip_ahead
    ok orlop restore --from m --no-snapshot --yes
    expect "resumed ($out)" 2 "$(grep -c 'resumed from saved memory' <<<"$out")"
    expect "memory and volume" "old old" "$(vm 1 'cat /dev/shm/x /data/x' | xargs)"
    expect_clock 1
    expect "the network" t-peer-1 "$(vm 2 'wget -qO- http://peer/hostname')"
    ok orlop restart vm
    expect "the volume after a restart" old "$(vm 1 'cat /data/x')"
    ok orlop snapshot create vm --name d
}

step_down() {
    ok orlop down -v
    expect_code 1 pgrep -a ^qemu
}

step_tenant() {
    echo 'services: {a: {image: busybox, mem_limit: 160m, cpus: 1}}' >tenant.yaml
    ok orlop tenant create "$@"
    ok orlop --tenant "$1" -f tenant.yaml run --rm -T a cat $clocksource
    expect_match "a new tenant gets micro-VMs" '^kvm-clock$' "$out"
}

# The image is smaller than `base`, whose import would take many minutes here.
step_sandbox() {
    local variables
    mkdir -p root/bin root/etc root/root
    ldd /bin/bash | grep -o '/[^ ]*' | xargs cp -L --parents -t root /bin/bash
    cp /job/busybox root/bin && chroot root /bin/busybox --install -s /bin
    echo root:x:0:0::/root:/bin/bash >root/etc/passwd
    ok orlop tenant create agents --untrusted
    ok orlop --tenant agents image import root base
    ok orlop --tenant agents sandbox template create base --image base --cpus 0.5 --memory 160m --disk 64m
    variables=$(orlop --tenant agents sandbox env) || fail "sandbox env"
    eval "$variables"
    LD_LIBRARY_PATH=/job/node-lib NODE_PATH=/job/node_modules /job/node "$root/tests/clients/e2b_kvm.js" || fail "the SDK"
    expect_empty "sandboxes" orlop --tenant agents sandbox ls -q
}

step_suspend() {
    cat >idle.yaml <<'YAML'
name: idle
services:
  a:
    image: busybox
    isolation: microvm
    mem_limit: 160m
    init: true
    command: httpd -f -h /etc
    ports: ["8081:80"]
    x-orlop: {suspend_after: 1s}
YAML
    ok orlop -f idle.yaml up --wait
    is_suspended() { ! pgrep ^qemu; }
    wait_until 60 is_suspended || fail "not suspended: $(orlop -f idle.yaml why)"
    expect "a request resumes it" idle-a-1 "$(curl -fsS http://127.0.0.1:8081/hostname)"
    ok orlop -f idle.yaml down
}

step_stop() { ok orlop dev --stop; }

step_doctor() {
    ok orlop doctor --microvm
    grep microvm <<<"$out"
    expect "measurements" 3 "$(grep -Ec '^ok +microvm +(cold start|warm start|memory overhead): [1-9]' <<<"$out")"
    [ ! -e /job/kernel.deb ] || expect_empty "notes about the packaged kernel" grep -E '^note +microvm' <<<"$out"
}

step_vcpus() {
    sed -i 's/^    mem_limit: .*/&\n    cpus: 2/' compose.yaml
    ok orlop up --wait vm
    ok orlop snapshot create vm --memory --name two
    ok orlop restore --from two --no-snapshot --yes
    expect_match "rollback" 'resumed from saved memory' "$out"
    expect "both vCPUs run" "2 0 1" "$(vm 1 'nproc; for mask in 1 2; do taskset $mask cut -d " " -f 39 /proc/self/stat; done' | xargs)"
}

step_other_node() {
    local from to
    node_of_vm() { orlop ps --format json vm | jq -r '.. | .node? // empty'; }
    mkdir -p ../moved && cd ../moved || exit 1
    echo 'services: {vm: {image: busybox, isolation: microvm, mem_limit: 160m, init: true, command: sleep inf}}' >compose.yaml
    ok orlop dev --nodes 2 --detach
    ok orlop up --wait
    ok vm 1 'echo kept >/dev/shm/x'
    ok orlop snapshot create vm --memory --name m
    from=$(node_of_vm)
    [ "$from" = node1 ] && to=node2 || to=node1
    ok orlop move vm $to
    ok orlop node drain "$from" # otherwise the rollback returns there
    ok orlop restore --from m --no-snapshot --yes
    expect_match "rollback" 'resumed from saved memory' "$out"
    expect "its node and memory" "$to kept" "$(node_of_vm) $(vm 1 'cat /dev/shm/x')"
}

"step_$1" "${@:2}"
