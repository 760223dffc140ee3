# Sourced by the integration tests of clusters: several machines on this one.
#
#   . "$(dirname "$0")/../../lib/cluster.sh"  re-executes the test in new namespaces, as node.sh does
#   cluster_new 3; on 2 orlop ps; machine_kill 2; machine_boot 2
#
# Machine N is called mN and has the address 192.0.2.N: network, mount and UTS namespace, RUN, STATE and a boot id of its
# own, and a cable to a bridge that lies in the test's namespace, which is 192.0.2.254, a client. The kernel's settings
# that have no namespace, cgroups and /proc are common; cgroups are told apart by the name that comes from RUN.
# However the test ends, all machines are stopped and must have left nothing behind.
# shellcheck shell=bash
# shellcheck source=tests/lib/node.sh
. "$(dirname "${BASH_SOURCE[0]}")/node.sh"

machines=() # the numbers of those that have power
declare -A holder_of boot_id orlop_build # holder_of: a process that does nothing but keep a machine's namespaces
case_variables+=(machines holder_of boot_id orlop_build)
export PATH=$ORLOP_BUILD/cli:$PATH

# as N COMMAND...: with the environment of machine N, but here: for the functions of node.sh. as 2 holder scheduler
as() (
    dir=$test_dir/$1 build=${orlop_build[$1]-$ORLOP_BUILD}
    export ORLOP_RUN_DIR=$dir/run ORLOP_STATE_DIR=$dir/state ORLOP_TEST_BOOT_ID=${boot_id[$1]-}
    export ORLOP_KEEPER=$build/runtime/keeper/orlop-keeper PATH=$build/cli:$PATH
    shift
    "$@"
)
# on N COMMAND...: on machine N. orlop_build[N]=DIR before it: with the programs of another build.
on() { as "$1" nsenter --target "${holder_of[$1]}" --net --mount --uts env -C "$PWD" "${@:2}"; }
# cluster_family=6 before the first machine: they have IPv6 alone, 2001:db8::N.
cluster_family=4
address() { [ "$cluster_family" = 6 ] && echo "2001:db8::$1" || echo "192.0.2.$1"; }
subnet() { [ "$cluster_family" = 6 ] && echo "64 nodad" || echo 24; }

# The bridge, and what is unplugged: nobody hears a machine of `mute`, one of `deaf` hears nobody.
lan_mac=02:00:00:00:00:fe
lan_make() {
    # Without a MAC address of its own, a bridge uses that of a port. When that machine is killed, the others would be
    # unable to reach the test's servers until their ARP entries expire.
    # shellcheck disable=SC2046 # several words
    ip link add name lan address $lan_mac type bridge && ip address add "$(address 254)"/$(subnet) dev lan && ip link set lan up &&
        nft -f - <<'NFT'
table bridge cables {
    set mute { type ifname; }
    set deaf { type ifname; }
    set apart { type ifname . ifname; }
    chain from { type filter hook prerouting priority 0; iifname @mute drop; }
    chain between { type filter hook forward priority 0; iifname . oifname @apart drop; }
    chain to { type filter hook postrouting priority 0; oifname @deaf drop; }
}
NFT
}
cable() { # add|delete SET ELEMENT
    nft "add element bridge cables $2 { $3 }" && { [ "$1" = add ] || nft "delete element bridge cables $2 { $3 }"; }
}
# machine_cut N: its cable is out. One way only: machine_mute, machine_deaf. machines_part N M: these two alone.
machine_mute() { cable add mute "m$1"; }
machine_deaf() { cable add deaf "m$1"; }
machine_cut() { machine_mute "$1" && machine_deaf "$1"; }
machines_part() { cable add apart "m$1 . m$2" && cable add apart "m$2 . m$1"; }
machine_heal() {
    local m
    cable delete mute "m$1" && cable delete deaf "m$1" || return 1
    for m in "${machines[@]}"; do cable delete apart "m$1 . m$m" && cable delete apart "m$m . m$1" || return 1; done
}

# volume_disks_mount N...: before these machines have power, gives each a file system for its volumes.
volume_disks=()
volume_disks_mount() {
    local m dir
    for m; do
        dir=$test_dir/$m/state/volumes
        install -d -m 700 "${dir%/*}" "$dir" && mount -t tmpfs -o mode=700 orlop-test-volumes "$dir" || fail "cannot mount $dir"
        volume_disks+=("$dir")
    done
}

# machine_on N: power, and a network; nothing runs yet.
machine_on() {
    local from
    ip link show lan >/dev/null 2>&1 || lan_make || fail "no bridge"
    mkdir -p "$test_dir/$1"
    # Not by files that hold namespaces (unshare --mount=FILE): Linux 6.18 now and then takes a mount namespace for an older one.
    exec {from}< <(exec unshare --net --mount --uts sh -c 'trap "" HUP INT TERM; echo $$; exec sleep infinity')
    read -r "holder_of[$1]" <&"$from" || fail "no namespaces for machine $1"
    exec {from}<&-
    boot_id[$1]=$(cat /proc/sys/kernel/random/uuid)
    machines+=("$1")
    # Its card stays the same: else the others would send to the old one for half a minute after a boot.
    ip link add "m$1" type veth peer name eth0 address "$(printf 02:00:00:00:%02x:%02x $(($1 / 256)) $(($1 % 256)))" netns "${holder_of[$1]}" && ip link set "m$1" master lan up || fail "no cable for machine $1"
    on "$1" sh -ec "hostname m$1; ip link set lo up; ip address add $(address "$1")/$(subnet) dev eth0; ip link set eth0 up
        ip -$cluster_family route add default via $(address 254)" || fail "no network for machine $1"
    LEFTOVERS_CGROUPS+=" $(as "$1" node_cgroup)"
}
machine_off() {
    ip link delete "m$1"
    kill -9 "${holder_of[$1]}"
    read -ra machines <<<"$(printf '%s\n' "${machines[@]}" | grep -vx "$1" | xargs)"
}
has_power() { [[ " ${machines[*]} " == *" $1 "* ]]; }

# A power cut, and power again: what is on the disk is there, and nothing else.
machine_kill() {
    as "$1" node_kill
    machine_off "$1"
    rm -rf "${test_dir:?}/$1/run"
}
boot_options=()
machine_boot() {
    has_power "$1" || machine_on "$1"
    on "$1" orlop dev --detach "${boot_options[@]}" >/dev/null || fail "orlop dev --detach on machine $1"
}

# each COMMAND...: `COMMAND... N` for all machines at once.
each() {
    local m pids=() code=0
    for m in "${machines[@]}"; do
        "$@" "$m" &
        pids+=($!)
    done
    for m in "${pids[@]}"; do wait "$m" || code=1; done
    return $code
}

# cluster_new N [SCHEDULERS]: machines 1 to N are one cluster; the first SCHEDULERS (3) of them lead it.
cluster_new() {
    local i
    for ((i = 1; i <= $1; i++)); do machine_on "$i"; done
    machine_boot 1
    on 1 orlop init --address "$(address 1)" >/dev/null || fail "orlop init"
    for ((i = 2; i <= $1; i++)); do machine_join "$i" "$([ "$i" -le "${2-3}" ] && echo scheduler || echo node)"; done
    local votes=$(($1 < ${2-3} ? $1 : ${2-3}))
    wait_until 30 cluster_is "$1" $((votes - 1 + votes % 2)) || fail "they do not come together: $(on 1 orlop node ls 2>&1)"
}
# machine_join N ROLE [M]: by way of machine M.
machine_join() {
    local token
    token=$(on "${3-1}" orlop token create --role "$2" 2>/dev/null) || fail "orlop token create"
    on "$1" orlop join "$(address "${3-1}")" --token "$token" >/dev/null || fail "orlop join on machine $1"
}
# cluster_is NODES VOTES: so many are up, and so many schedulers have a vote (never two).
cluster_is() {
    on "${3-1}" orlop node ls 2>/dev/null | awk -v n="$1" -v s="$2" '
        / up / {up++} / (leader|follower) / {votes++} END {exit !(up == n && votes == s)}'
}
# The number of the machine that leads, as machine N sees it.
leader() { on "${1-1}" orlop node ls 2>/dev/null | sed -n 's/^m\([0-9]*\) .* leader .*/\1/p'; }

# What a stopped machine has must be what it had at first.
machine_is_clean() {
    local left
    left=$(on "$1" sh -c "ip -o link | grep -v ' lo: \| eth0@'; nft list tables; grep ' $test_dir/' /proc/self/mountinfo | grep -Ev ' $test_dir/[0-9]+/state(/volumes)? '")
    [ -z "$left" ] || { echo "FAILED: left on machine $1: $left"; return 1; }
}
machine_stop() { ! [ -d "$test_dir/$1/run" ] || on "$1" orlop dev --stop >/dev/null; }
cluster_end() {
    local code=$? m
    trap - EXIT
    trap : PIPE # the reader of the output may be gone
    if [ $code != 0 ]; then for m in "${machines[@]}"; do
        echo "=== machine $m"
        as "$m" node_logs
    done; fi
    each machine_stop || { echo "FAILED: dev --stop at the end"; code=1; }
    each machine_is_clean || code=1
    for m in "${machines[@]}"; do machine_off "$m"; done
    [ ${#volume_disks[@]} = 0 ] || umount "${volume_disks[@]}" || code=1
    if ip link show lan >/dev/null 2>&1; then ip link delete lan && nft delete table bridge cables || code=1; fi
    (exit $code)
    at_end
}
trap cluster_end EXIT
