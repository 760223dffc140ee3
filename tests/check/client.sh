#!/bin/bash
# tests/check/client.sh CLIENT [ORLOP]: the client is separate from the node software. CLIENT is a client-only program, and ORLOP
# the `orlop` of a full build.
set -u
client=$1
bad=0
fail() {
    echo "FAIL: $*"
    bad=1
}

for program; do
    libraries=$(readelf -d "$program") && symbols=$(nm --defined-only "$program") || exit 1
    ! grep -E 'NEEDED.*lib(raft|bpf|nftables|mnl|seccomp)' <<<"$libraries" || fail "$program links a library of the node"
    ! grep -Ew 'agent_main|scheduler_main|scheduler_simulator' <<<"$symbols" || fail "$program contains a daemon's code"
done

mapfile -t portable < <(find cli proto -name '*.[ch]' | grep -vE '^(cli/(libexec|node)|proto/platform)/')
portable+=(runtime/fs/{pack,tar,unpack,walk}.c) # for `cp` and `watch`
# forbid WHAT PATTERN: no portable source file matches the Perl-style PATTERN.
forbid() {
    grep -nP "$2" "${portable[@]}"
    [ $? = 1 ] || fail "portable code uses $1"
}
forbid "node code" '^#include "(agent/|scheduler/|runtime/(?!fs/(tar|tree|walk)\.h)|cli/node/)'
forbid "a Linux header" '^#include <(linux/|asm/|malloc|mntent|sched|sys/(?!(file|ioctl|mman|resource|select|socket|stat|statvfs|time|types|uio|un|utsname|wait)\.h))'
forbid "a Linux function" '\b(close_range|copy_file_range|fallocate|gettid|memfd_create|renameat2|splice|statx|syncfs|syscall|\w+_np)\((?!2\))'
forbid "a Linux constant or path" '\b(AT_EMPTY_PATH|CLOCK_BOOTTIME|O_PATH|O_TMPFILE|POLLRDHUP|SO_PEERCRED)\b|"[^"]*/proc/'
! grep -rn '^#include "runtime/' proto || fail "proto/ includes runtime/"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export HOME=$work ORLOP_RUN_DIR=$work/run ORLOP_STATE_DIR=$work/state
for command in agent scheduler http dev doctor init join migrate 'sim --nodes 1'; do
    read -ra words <<<"$command"
    output=$("$client" "${words[@]}" 2>&1)
    [[ $? = 1 && $output = *"not available in this client-only build"* ]] || fail "$command: $output"
done
echo 'services: {web: {image: busybox}}' >"$work/compose.yaml"
[ "$("$client" -p app -f "$work/compose.yaml" config --services)" = web ] || fail "config does not list the service"
"$client" completion man "$work/man" || fail "cannot write the man pages"
exit $bad
