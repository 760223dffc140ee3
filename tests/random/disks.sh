# Sourced by cluster.sh for the feature `disks`: each node's state, and with `volumes-disk` its volumes, are on an ext4 file system of their own.
# They are mounted here before the machine gets its mount namespace, so the driver can read them.
# shellcheck shell=bash
# shellcheck disable=SC2154 # cluster.sh sets test_dir, results and nodes

declare -A guards
halted=() disks=(state)
! grep -q '^app.* volumes-disk' "$results/plan" || disks+=(volumes-disk)
image_of() { echo "$test_dir/$1-$2.ext4"; } # MACHINE DISK
mount_point_of() { if [ "$2" = state ]; then echo "$test_dir/$1/state"; else echo "$test_dir/$1/state/volumes"; fi; }

# Each mount has a loop device of its own, because other machines' namespaces still hold the one from before a power cut.
attach_disk() { # MACHINE DISK
    local image dir device
    image=$(image_of "$@") dir=$(mount_point_of "$@")
    install -d -m 700 "$dir" && device=$(losetup --find --show "$image") || return
    mount -o noinit_itable "$device" "$dir" && chmod 700 "$dir" && losetup --detach "$device"
}
detach_disks() { ! mountpoint -q "$test_dir/$1/state" || umount --recursive --lazy "$test_dir/$1/state"; }

# The machine can neither send nor store anything more, not even its file systems' journals (EXT4_IOC_SHUTDOWN).
halt_machine() {
    local disk dir
    ip link set "m$1" down
    for disk in "${disks[@]}"; do
        dir=$(mount_point_of "$1" "$disk")
        ! mountpoint -q "$dir" ||
            /usr/bin/python3 -c 'import fcntl, os, sys; fcntl.ioctl(os.open(sys.argv[1], 0), 0x8004587D, (2).to_bytes(4, sys.byteorder))' "$dir" || return
        thaw_disk "$1" "$disk"
    done
    halted[$1]=1
}
halt_all() {
    local m
    for m in "${nodes[@]}"; do ip link set "m$m" down; done
    for m in "${nodes[@]}"; do halt_machine "$m" || return; done
}
# The next boot gets a copy of each disk, which has only what was synced.
power_off() {
    local disk image
    [ -n "${halted[$1]-}" ] || halt_machine "$1" || return
    machine_kill "$1"
    detach_disks "$1" || return
    for disk in "${disks[@]}"; do
        image=$(image_of "$1" "$disk")
        cp --sparse=always "$image" "$image.copy" && mv "$image.copy" "$image" && attach_disk "$1" "$disk" || return
    done
    unset "halted[$1]"
}

fill_disk() { # MACHINE DISK
    local dir
    dir=$(mount_point_of "$1" "$2")
    fallocate -l $(($(df --output=avail "$dir" | tail -n 1) - 1024))k "$dir/.filler"
    ! dd if=/dev/zero of="$dir/.filler-rest" bs=4k status=none 2>/dev/null
}
empty_disk() { rm -f "$(mount_point_of "$1" "$2")"/.filler{,-rest}; }
# As ext4 does after an error.
abort_disk() { mount -o remount,abort "$(mount_point_of "$1" "$2")"; }

# A guard thaws the disk when its pipe closes, and so however the test ends. Like the watchdog, it outlives a killed test.
freeze_disk() {
    local dir guard
    dir=$(mount_point_of "$1" "$2")
    # shellcheck disable=SC2016 # for the guard's shell
    exec {guard}> >(env -u ORLOP_TEST_ID setsid --fork sh -c 'read -r _ || fsfreeze --unfreeze "$0"' "$dir" >/dev/null 2>&1)
    guards[$1-$2]=$guard
    fsfreeze --freeze "$dir"
}
thaw_disk() {
    local guard=${guards[$1-$2]-}
    [ -n "$guard" ] || return 0
    fsfreeze --unfreeze "$(mount_point_of "$1" "$2")"
    echo >&"$guard"
    exec {guard}>&-
    unset "guards[$1-$2]"
}
thaw_disks() {
    local disk
    for disk in "${disks[@]}"; do thaw_disk "$1" "$disk"; done
}

if [ ${#disks[@]} = 2 ]; then
    hide_volumes() { umount "$(mount_point_of "$1" volumes-disk)"; }
    show_volumes() {
        local dir
        dir=$(mount_point_of "$1" volumes-disk)
        attach_disk "$1" volumes-disk && on "$1" mount "$(findmnt --noheadings --output SOURCE "$dir")" "$dir"
    }
fi

test_cleanup() {
    local m
    for m in "${nodes[@]}"; do detach_disks "$m"; done
}
losetup --find >/dev/null || { echo "SKIP: no loop devices" && exit 77; }
for m in "${nodes[@]}"; do
    for disk in "${disks[@]}"; do
        truncate -s 8G "$(image_of "$m" "$disk")" && mkfs.ext4 -q -m 0 -E lazy_journal_init=1 "$(image_of "$m" "$disk")" &&
            attach_disk "$m" "$disk" || fail "cannot make the disks of m$m"
    done
done
