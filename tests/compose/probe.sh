#!/bin/sh
# Runs in a container: prints what its main process sees as "FACT: VALUE" lines, then runs the script $1 with the
# functions below. No fact may depend on the machine.
fact() { name=$1 && shift && echo "$name: $("$@" 2>&1 | tr '\n\t' '  ')"; }
can() { name=$1 && shift && if "$@" >/dev/null 2>&1; then echo "$name: yes"; else echo "$name: no"; fi; }
await() {
    deadline=$(($(date +%s) + PATIENCE))
    until "$@" >/dev/null 2>&1; do
        [ "$(date +%s)" -lt $deadline ] || return 1
        sleep 0.1
    done
}
get() { timeout "$PATIENCE" wget -qO- "http://$1/seed"; }
reaches() { for peer; do can "reaches $peer" await get "$peer"; done; }
tries() { for peer; do can "reaches $peer" get "$peer"; done; } # where no is expected
file() { for path; do echo "file $path: $(stat -c '%a %u:%g' "$path" 2>&1) $([ ! -f "$path" ] || tr '\n' '|' <"$path")"; done; }
address() { ip -o -4 address show "$1" | awk '{print $4}'; }
rlimit() { for name; do echo "rlimit $name: $(sed -n "s/^Max $name *//p" "$main/limits" | awk '{print $1, $2}')"; done; }
# cgroup NAME V1-FILE V2-FILE [V2-FIELD]
cgroup() {
    if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
        echo "cgroup $1: $(cut -d ' ' -f "${4-1}" "/sys/fs/cgroup/$3")"
    else
        echo "cgroup $1: $(sed -E 's/^(-1|9223372036854.*)$/max/' "/sys/fs/cgroup/${2%%.*}/$2")"
    fi
}
limits() {
    cgroup memory memory.limit_in_bytes memory.max
    cgroup quota cpu.cfs_quota_us cpu.max
    cgroup period cpu.cfs_period_us cpu.max 2
}

# The parent of serve.sh's sleep, in this container: the PID namespace may be shared.
find_main() {
    for pid in $(pidof sleep); do
        [ "$(readlink "/proc/$pid/ns/mnt")" != "$(readlink /proc/self/ns/mnt)" ] ||
            { grep -q 1d "/proc/$pid/cmdline" && main=/proc/$(cut -d ' ' -f 4 "/proc/$pid/stat") && return; }
    done
    return 1
}
await find_main || exit

can "pid 1" [ "$main" = /proc/1 ]
echo "arguments: $(tr '\0' '|' <"$main/cmdline")"
tr '\0\n' '\n|' <"$main/environ" | sed 's/^/env /; s/=/: /'
stat -c %N "$main/cwd" "$main"/fd/[01] | sed -E "s/'//g; s,^/proc/[0-9]+/,,; s/ ->/:/; s/(pipe|socket):.*|[^ ]*fifo.*/pipe/"
awk -v main="$main/status" '/^(Umask|Uid|Gid|Groups|Cap(Inh|Eff|Bnd|Amb)|NoNewPrivs|Seccomp):/ {
    print (FILENAME == main ? "" : "exec ") $0 }' "$main/status" /proc/self/status
echo "exec directory: $PWD"
echo "exec HOME: $HOME"
read -r name </proc/sys/kernel/hostname && echo "hostname: $name"
read -r name </etc/hostname && echo "/etc/hostname: $name"
awk '/^[^#]/ {for (i = 2; i <= NF; i++) if (!seen[$i, $1]++) print "hosts " $i ": " $1}' /etc/hosts
grep -H . /proc/sys/net/ipv4/ip_unprivileged_port_start /proc/sys/net/ipv4/ping_group_range | sed 's,.*/,sysctl ,; s/:/: /'
ip -o link | awk '/[<,]UP/ {sub(/[@:].*/, "", $2); print "interface " $2 ": mtu " $5}'
can "default route" grep -q '^[a-z0-9]*.00000000' /proc/net/route
stat -c 'device %n: %A %t:%T' /dev/* | grep -v '/dev/core\|: d'
# Masks and cgroup mounts depend on the kernel, and the other flags of a bind mount on the host's file system.
awk '$5 ~ /^\/(proc|sys)\// && $5 != "/proc/sys" {next}
    {flags = substr($6, 1, 2)}
    $4 == "/" && $(NF - 2) ~ /^(tmpfs|proc|sysfs|devpts|mqueue)$/ {
        flags = $(NF - 2) " " $6; sub(/,relatime/, "", flags)
        if (match($NF, /size=[0-9]+k/)) flags = flags " " substr($NF, RSTART, RLENGTH)
    }
    {mounts[$5] = flags}
    END {for (path in mounts) print "mount " path ": " mounts[path]}' /proc/self/mountinfo
eval "$1"
exit 0
