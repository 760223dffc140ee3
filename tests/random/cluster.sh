#!/bin/bash
# tests/random/cluster.sh DIRECTORY: starts two or three nodes, and executes DIRECTORY/plan on them with driver.py.
# The driver calls the shell functions of this script and of tests/lib through a pipe (machines.py).
# The verdict is in DIRECTORY. The exit code only says whether the setup, the driver and the cleanup worked.
# shellcheck source=tests/lib/paths.sh
. "$(dirname "$0")/../lib/paths.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
PATH=$PATH:/usr/sbin command -v haproxy >/dev/null || { echo "SKIP: needs haproxy"; exit 77; }
results=$1 mtu=1500 driver=
projects=$test_dir/projects

# Each machine has its own project directory at the same path, so that bind-mounted data does not follow a container by itself.
mount_project() { mkdir -p "$projects"/{shop,"$1"} && on "$1" mount --bind "$projects/$1" "$projects/shop"; }
unmount_project() { on "$1" umount --lazy "$projects/shop"; }
apply_mtu() { on "$1" ip link set eth0 mtu "$mtu"; }
set_mtu() { mtu=$1 && each apply_mtu; }
power_on() { machine_on "$1" && apply_mtu "$1" && mount_project "$1" && machine_boot "$1"; }
power_off() { machine_kill "$1"; }
namespace_holder() { echo "${holder_of[$1]}"; }
cut_path() { cable add apart "m$1 . m$2"; }
signal_daemon() { # MACHINE ROLE SIGNAL
    local pid
    pid=$(as "$1" holder "$2")
    [ -z "$pid" ] || kill "-$3" "$pid"
}
thaw() { signal_daemon "$1" agent CONT && signal_daemon "$1" scheduler CONT; }
new_repository() { backup_local "$test_dir/repository" && printf '%s\n' "${repository[@]}"; }
distant_schedule() { echo "$never"; }
# The second cluster has no network, so its copy of the app cannot reach the clients. Only its containers' reports pass.
spare_on() {
    machine_cut "$1" && nft "insert rule bridge cables from iifname m$1 udp dport 9 accept" && power_on "$1" &&
        on "$1" ip neighbour replace "$(address 254)" lladdr "$lan_mac" dev eth0
}
spare_off() { machine_stop "$1" && unmount_project "$1" && machine_is_clean "$1" && machine_off "$1"; }
spare_erase() { rm -rf "${test_dir:?}/$1" "${projects:?}/$1"; }
# As if the disk that has the volumes were not mounted. Their directories stay the same ones.
hide_volumes() { (cd "$test_dir/$1/state/volumes" && mkdir .hidden && mv -- * .hidden); }
show_volumes() { (cd "$test_dir/$1/state/volumes" && mv -- .hidden/* . && rmdir .hidden); }
thaw_disks() { :; }
save_logs() { cp -rT "$test_dir/$1/run/logs" "$results/m$1"; }

finish() {
    local code=$? m
    trap '' HUP INT PIPE TERM
    [ -z "$driver" ] || { kill "$driver" && wait "$driver"; }
    for m in "${machines[@]}"; do thaw_disks "$m"; done
    each thaw
    each unmount_project
    each save_logs
    (exit $code)
    cluster_end
}
trap finish EXIT

# Compiled here, so that ORLOP_BUILD can be the build of any release. The linker warns about name services other than DNS.
mkdir "$test_dir/image"
expect_code 0 cc -D_GNU_SOURCE -Wall -Wextra -Werror -static -s -pthread -o "$test_dir/image/server" "$test_root/tests/random/server.c"
tar -C "$test_dir/image" -cf "$test_dir/image.tar" . || fail "cannot pack the image"
nodes=(1 2 3)
! grep -q '^app.* two-servers' "$results/plan" || nodes=(1 2)
if grep -q '^app.* disks' "$results/plan"; then
    # shellcheck source=tests/random/disks.sh
    . "$test_root/tests/random/disks.sh"
elif grep -q '^app.* volumes-disk' "$results/plan"; then
    volume_disks_mount "${nodes[@]}"
fi
if grep -q '^app.* sandbox' "$results/plan"; then
    [ -x /usr/bin/qemu-system-x86_64 ] && ORLOP_MICROVM_KERNEL=$("$test_root/tests/vm/kernel") || fail "a sandbox needs QEMU and a guest kernel"
    export ORLOP_MICROVM_KERNEL
    boot_options=(--microvm-emulation)
fi
cluster_new ${#nodes[@]}
[ ${#boot_options[@]} = 0 ] || expect_code 0 on 1 orlop image import "$images/base.tar" base
each mount_project || fail "cannot mount the project directories"
expect_code 0 on 1 orlop image import "$test_dir/image.tar" server
touch "$test_dir/image/job" # so that no running container has this image
expect_code 0 on "${nodes[-1]}" orlop image import "$test_dir/image" job

coproc { exec /usr/bin/python3 -B "$test_root/tests/random/driver.py" "$test_dir" "$results"; }
driver=$!
while read -ra call 2>/dev/null <&"${COPROC[0]-}"; do # bash unsets COPROC when the driver exits
    "${call[@]}" >"$test_dir/output" </dev/null
    echo $? >&"${COPROC[1]-}"
done
wait "$driver"
code=$? driver=
exit $code
