#!/bin/bash
# tests/vm/service.sh STEP: in the guest, Orlop as it is installed, under systemd. The steps run in the order of the
# list `tests`; what one leaves the next one finds, also after a reboot.
set -u
[ -e /job/environment ] || { echo "$0 changes the whole machine, so it runs only in the guest of tests/vm/run" >&2; exit 2; }
export LC_ALL=C
here=$(cd "$(dirname "$0")" && pwd)
. "$here/../lib/expect.sh"
work=/root/service
count=$work/count shop=$work/shop
mkdir -p "$count"
at_end() {
    [ $? = 0 ] || { systemctl --no-pager status orlop orlop-drain; journalctl --no-pager -n 40; tail -n 20 /run/orlop/logs/*.log; }
}
trap at_end EXIT

main_pid() { systemctl show -P MainPID orlop; }
# Processes of the unit's cgroup, "ROLE PID" a line: without a fork, for who must be quick. An agent's helpers have no role.
unit=/sys/fs/cgroup/system.slice/orlop.service
role_pids() {
    local p words
    while read -r p; do
        mapfile -d '' -t words <"/proc/$p/cmdline" && [[ ${words[1]-} = [a-z]* ]] && echo "${words[1]} $p"
    done 2>/dev/null <$unit/cgroup.procs
}
roles() { role_pids | cut -d ' ' -f 1 | sort | paste -sd ' '; }
role_pid() { role_pids | sed -n "s/^$1 //p"; }
started() { # a process, not only its number
    local stat words
    read -r stat 2>/dev/null <"/proc/$1/stat" && words=(${stat##*) })
    echo "$1 ${words[19]-}"
}
containers() { # "NAME PID START" a line
    local app name pid
    for app in shop count; do
        { orlop ps --format json -p $app | tr -d ' \n'; echo; } | sed 's/},{/}\n{/g' | sed -n 's/.*"name":"\([^"]*\)".*"pid":\([0-9]*\).*/\1 \2/p'
    done | sort | while read -r name pid; do printf '%s ' "$name" && started "$pid"; done
}
n_containers=7
running() { [ "$(containers | grep -Ec ' [0-9]+ [0-9]+$')" = $n_containers ]; }
all_live() { # those that were saved, asked of the kernel
    local name pid ticks
    while read -r name pid ticks; do
        [ "$(started "$pid")" = "$pid $ticks" ] || { echo "$name is gone"; return 1; }
    done <$work/containers
}
visits() { curl -fsS --max-time 20 http://127.0.0.1:8080/api/ | sed -n 's/.*"visits": *\([0-9]*\).*/\1/p'; }
answers() { [ -n "$(visits)" ]; }
is_active() { [ "$(systemctl is-active orlop)" = active ]; }
known() { [ "$(containers)" = "$(cat $work/containers)" ]; }
# The same containers, the same processes, and they answer.
unharmed() {
    all_live || fail "after $1: a container is gone"
    wait_until 120 answers || fail "after $1: the shop does not answer"
    wait_until 120 known || fail "after $1: ps says $(containers)"
    wait_until 60 eval '[ "$(roles)" = "agent anchor keeper proxy scheduler" ]' || fail "after $1: these run: $(roles)"
}

start() {
    dpkg -i /job/orlop.deb || fail "dpkg -i"
    expect "the unit" enabled "$(systemctl is-enabled orlop)"
    wait_until 60 eval 'orlop node ls | grep -q up' || fail "no node"
    version=$(dpkg-query -W -f '${Version}' orlop)
    expect "orlop's version" "$version" "$(orlop version --short)"
    expect_match "the node's version" " $version\b" "$(orlop node ls)"
    for image in busybox nginx redis shop-api; do
        orlop image import "$ORLOP_TEST_IMAGES/$image.tar" $image >/dev/null || fail "import $image"
    done
    cp -r "$here/../../deploy/examples/shop" $shop
    patient $shop/compose.yaml
    cat >$count/compose.yaml <<'YAML'
name: count
services:
  count: # it pauses without a fork: ten of these in a second would take much of an emulated processor
    image: busybox
    command: ["sh", "-c", "[ -p /idle ] || mkfifo /idle; i=0; while :; do echo line $$i; i=$$((i+1)); read -t 0.1 <>/idle; done"]
    restart: unless-stopped
  polite: # told to end by its own signal only, and it takes its time
    image: busybox
    stop_signal: SIGUSR1
    command: ["sh", "-c", "trap 'usleep 500000; echo bye >> /log/said; exit 0' USR1; trap '' TERM; echo hello >> /log/said; sleep inf & wait"]
    volumes: ["log:/log"]
    restart: unless-stopped
volumes:
  log: {}
YAML
    (cd $count && orlop up --wait) || fail "up count"
    (cd $shop && orlop up --wait) || fail "up shop"
    wait_until 60 answers || fail "the shop does not answer"
    containers >$work/containers
    running || fail "not $n_containers containers: $(cat $work/containers)"
    # Where things lie: containers in a folder of their own, our processes in the unit, without sub-groups.
    expect_empty "sub-groups of the unit" find $unit -mindepth 1 -type d
    expect "processes of the unit" "agent anchor keeper proxy scheduler" "$(roles)"
    for pid in $(cut -d ' ' -f 2 $work/containers); do
        expect_match "cgroup of $pid" '^0::/orlop/' "$(cat "/proc/$pid/cgroup")"
    done
    for role in $(cat $unit/cgroup.procs); do
        [ "$(awk '/Max open files/ {print $5}' "/proc/$role/limits")" -ge 524288 ] || fail "open files of $role: $(cat "/proc/$role/limits")"
    done
    expect_code 1 orlop dev --stop
    expect_match "dev --stop under systemd" "systemctl stop orlop" "$out"
}

restart() {
    systemctl restart orlop || fail "systemctl restart"
    unharmed "a restart"
}

stop_start() {
    systemctl stop orlop || fail "systemctl stop"
    all_live || fail "a container ended with the service"
    expect "how it ended" success "$(systemctl show -P Result orlop)"
    expect "roles after stop" keeper "$(roles)"
    systemctl start orlop || fail "systemctl start"
    unharmed "stop and start"
}

# systemd starts the new anchor, and not the keeper; more often than a start limit would allow.
anchor_killed() {
    keeper=$(role_pid keeper) agent=$(role_pid agent)
    for _ in 1 2 3 4 5 6; do
        old=$(role_pid anchor)
        [ "${old:-0}" -gt 1 ] || fail "no anchor: $(roles)"
        kill -9 "$old"
        another() { local now; now=$(role_pid anchor) && [[ $now =~ ^[0-9]+$ && $now != "$old" ]]; } # one, also between fork and exec
        wait_until 60 another || fail "systemd did not start another anchor"
    done
    wait_until 60 is_active || fail "not active after the anchor's deaths"
    unharmed "the anchor's deaths"
    expect "the keeper" "$keeper" "$(role_pid keeper)"
    expect "the agent" "$agent" "$(role_pid agent)"
    expect "the new anchor's parent" 1 "$(awk '{print $4}' "/proc/$(main_pid)/stat")"
}

# Another package: the new files lie under the old names, and it restarts the service.
upgrade() {
    dpkg-deb -R /job/orlop.deb $work/package
    for file in /usr/bin/orlop /usr/libexec/orlop/orlop-{daemon,keeper}; do echo new >>$work/package$file; done
    sed -i 's/^Version: .*/&+new/' $work/package/DEBIAN/control
    dpkg-deb -Znone -b $work/package $work/new.deb >/dev/null
    keeper=$(role_pid keeper)
    dpkg -i $work/new.deb || fail "dpkg -i of the new one"
    unharmed "an upgrade"
    wait_until 60 cmp "/proc/$keeper/exe" /usr/libexec/orlop/orlop-keeper || fail "the keeper runs from another file"
    expect "the keeper" "$keeper" "$(role_pid keeper)"
    unharmed "the keeper's upgrade"
    for role in anchor proxy; do expect "$role runs from" /usr/libexec/orlop/orlop-keeper "$(readlink "/proc/$(role_pid $role)/exe")"; done
    for role in agent scheduler; do expect "$role runs from" /usr/libexec/orlop/orlop-daemon "$(readlink "/proc/$(role_pid $role)/exe")"; done
    # The keeper still learns how containers of before end: kernel 6.1 tells nobody but the parent.
    kill -KILL "$(sed -n 's/^count-polite-1 \([0-9]*\) .*/\1/p' $work/containers)"
    wait_until 60 grep -q 'name=count-polite-1 .*reason="killed by signal 9' /run/orlop/logs/agent.log || fail "nobody knows how it was killed"
    wait_until 60 eval '[ "$(said)" = "hello hello" ]' || fail "the killed one does not run again: $(said)"
    (cd $count && orlop exec -T polite sh -c 'echo hello >/log/said') || fail "exec in the one that was killed"
    containers >$work/containers
    # The new agent and the keeper work together.
    (cd $shop && orlop scale api=4 --wait >/dev/null) || fail "scale after an upgrade"
    expect "exec after an upgrade" hello "$(cd $shop && orlop exec -T redis echo hello)"
    (cd $shop && orlop scale api=3 --wait >/dev/null) || fail "scale back after an upgrade"
    unharmed "scale"
}

# For tests/vm/upgrade: a release, with the shop from a registry.
released() {
    dpkg -i /job/old.deb || fail "dpkg -i"
    wait_until 60 eval 'orlop node ls | grep -q up' || fail "no node"
    printf 'version: 0.1\nstorage: {filesystem: {rootdirectory: %s/registry}}\nhttp: {addr: "127.0.0.1:5000"}\n' $work >$work/registry.yml
    systemd-run --quiet --unit registry /job/docker-registry serve $work/registry.yml || fail "the registry"
    wait_until 60 curl -fs -o /dev/null http://127.0.0.1:5000/v2/ || fail "the registry does not answer"
    for image in nginx redis shop-api; do
        name=127.0.0.1:5000/$image
        orlop image import "$ORLOP_TEST_IMAGES/$image.tar" $name && orlop push $name && orlop image rm $name || fail "$image into the registry"
    done
    expect_empty "images before up" eval 'orlop image ls | tail -n +2'
    cp -r "$here/../../deploy/examples/shop" $shop
    patient $shop/compose.yaml
    sed -i 's|image: |&127.0.0.1:5000/|' $shop/compose.yaml
    (cd $shop && orlop up --wait) || fail "up shop"
    wait_until 60 answers || fail "the shop does not answer"
    containers >$work/containers
    expect "containers" 5 "$(wc -l <$work/containers)"
}

# Today's package over it: the same processes serve, and what it stored can be changed and rolled back.
over_released() {
    before=$(visits) old=$(orlop version --short)
    dpkg -i /job/orlop.deb || fail "dpkg -i of today's"
    version=$(dpkg-query -W -f '${Version}' orlop)
    [ "$version" != "$old" ] || fail "both packages are $old"
    unharmed "the upgrade from $old"
    wait_until 60 eval 'orlop node ls | grep -qw "$version"' || fail "the node's version: $(orlop node ls)"
    wait_until 60 cmp "/proc/$(role_pid keeper)/exe" /usr/libexec/orlop/orlop-keeper || fail "the keeper runs from another file"
    (cd $shop && orlop up --wait) || fail "up after the upgrade"
    unharmed "up of the same file"
    sed -i 's|^    command: .*|&\n    environment: [NEW=1]|' $shop/compose.yaml
    (cd $shop && orlop up --wait --pull always) || fail "an update"
    expect "the update" 1 "$(cd $shop && orlop exec -T redis sh -c 'echo $NEW')"
    (cd $shop && orlop app rollback) || fail "back to what $old stored"
    expect_empty "the rollback" eval "cd \$shop && orlop exec -T redis sh -c 'echo \$NEW'"
    [ "$(visits)" -gt "$before" ] || fail "visits went back: $(visits), before $before"
    echo "from $old to $version on $(. /etc/os-release && echo "$PRETTY_NAME")"
}

# What others do to the machine: limits stay, an OOM kill beside us does not stop the service.
foreign() {
    limits() { cat /sys/fs/cgroup/orlop/*/{cpu,memory,pids}.max | sort | uniq -c; }
    before=$(limits) main=$(main_pid)
    systemctl daemon-reload && systemctl daemon-reexec || fail "daemon-reexec"
    systemd-run --quiet --wait -p CPUQuota=20% -p IOWeight=50 true || fail "systemd-run"
    systemctl daemon-reload
    expect "limits" "$before" "$(limits)"
    expect_match "a limit of half a CPU" "50000 100000" "$before"
    systemctl set-property --runtime orlop.service MemoryMax=200M
    sh -c 'echo $$ >"$1/cgroup.procs"; exec dd if=/dev/zero of=/dev/null bs=400M' hog $unit
    systemctl set-property --runtime orlop.service MemoryMax=infinity
    grep -q '^oom_kill [1-9]' $unit/memory.events || fail "nothing was OOM killed"
    unharmed "an OOM kill"
    expect "the main process" "$main" "$(main_pid)"
}

# Over all of the above: no line lost or doubled. What is to be there after the reboot.
lines() {
    (cd $count && orlop logs --no-log-prefix count) >$work/lines || fail logs
    awk '$1 != "line" || $2 != NR - 1 {print "line " NR ": " $0; exit 1}' $work/lines || fail "a line is lost or doubled"
    [ "$(wc -l <$work/lines)" -gt 50 ] || fail "too few lines: $(wc -l <$work/lines)"
    visits >$work/visits
    [ "$(cat $work/visits)" -gt 0 ] || fail "no visits"
}

# A step gets a cgroup at the top of the tree, which systemd mounts with nsdelegate. The guest has no /dev/net/tun.
build() {
    mkdir -p $work/built/bash
    # Bash asks for a device by access(2), which opens nothing; BusyBox looks at the mode alone.
    cp --parents $(ldd /bin/bash | grep -o '/[^ ]*') /bin/bash $work/built/bash
    cat >$work/built/Dockerfile <<'E'
FROM busybox
RUN --mount=source=bash,target=/b cat /proc/self/cgroup >/seen && cp -r /b /r && mknod /r/null c 1 3 && mknod /r/console c 5 1 && \
    chroot /r /bin/bash -c 'for d in null console; do if [[ -r $d || -w $d ]]; then echo $d; fi; done' >>/seen && rm -r /r
E
    orlop build --network none -t built $work/built || fail "build"
    printf 'services:\n  one: {image: built, network_mode: none}\n' >$work/built/compose.yaml
    expect "the step's cgroup, and its devices" "0::/ null" "$(cd $work/built && orlop run --rm -T one cat /seen | paste -sd ' ')"
    (cd $work/built && orlop down) && orlop image rm built || fail "clean up"
}

back() {
    wait_until 180 is_active || fail "systemd did not start it"
    wait_until 180 answers || fail "the shop is not back"
    [ "$(visits)" -gt "$(cat $work/visits)" ] || fail "visits went back: $(visits), before $(cat $work/visits)"
    wait_until 180 running || fail "not all are back: $(containers)"
}
said() { (cd $count && orlop exec -T polite cat /log/said) | paste -sd ' '; }

# Shut down: every container was stopped by its own signal, and had its time.
rebooted() {
    back
    wait_until 60 eval '[ "$(said | wc -w)" = 3 ]'
    expect "what the polite one said" "hello bye hello" "$(said)"
    visits >$work/visits
    sync # appendfsync everysec: the next power cut may take the last second
}

power_cut() {
    back
    wait_until 60 eval '[ "$(said | wc -w)" = 4 ]'
    expect "what the polite one said" "hello bye hello hello" "$(said)"
}

remove_package() {
    (cd $shop && orlop down -v >/dev/null) || fail "down shop"
    dpkg -r orlop || fail "dpkg -r"
    [ -d /var/lib/orlop/volumes ] || fail "the volumes went with the package"
    expect_empty "cgroups" existing /sys/fs/cgroup/orlop $unit
    expect_absent "tables" orlop nft list tables
    expect_empty "links" eval "ip -o link show | grep -o 'ol[vg][^:@]*'"
    expect_empty "mounts" grep -E ' /(var/lib|run)/orlop' /proc/self/mounts
    expect_absent "processes" orlop ps -e -ww -o exe=
}
expect_no_files() {
    expect_empty "files" find / -xdev -ignore_readdir_race \( -path /proc -o -path /job -o -path "$root" -o -path $work -o -path /sys \) -prune -o -name '*orlop*' -print
}

# The package goes with an app running; purged, it leaves only that app's data.
removed() {
    remove_package
    expect_output 0 'has the data of apps, so it was kept' dpkg -P orlop
    expect_code 0 rm -r /var/lib/orlop
    expect_no_files
}

# If the shop was the only app, nothing is left.
removed_without_data() {
    remove_package
    expect_code 0 dpkg -P orlop
    expect_no_files
}

"$1"
