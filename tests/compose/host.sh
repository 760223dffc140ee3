# Functions for the `needs`, `before` and `after` scripts of a case. They run in its directory, in the engine's network namespace.
# shellcheck shell=bash
engine() { "$ENGINE" "$@"; }
compose() { "$CLIENT" "$@"; }
fact() { echo "$1: $("${@:2}" | tr '\n\t' '  ')"; }
can() { if "${@:2}" >&2; then echo "$1: yes"; else echo "$1: no"; fi; }
await() {
    local deadline=$((SECONDS + PATIENCE))
    until "$@" >/dev/null 2>&1; do
        [ $SECONDS -lt $deadline ] || return 1
        sleep 0.2
    done
}
api() { curl -fsS --noproxy '*' --unix-socket "$SOCKET" "http://engine$1"; }
inspect() { api "/containers/$PROJECT-$1-1/json" | jq -ecrS "$2"; } # SERVICE FILTER
exited() { await inspect "$1" '.State.Status == "exited"'; }
inside() { compose exec -T "$@"; }
get() { curl -fsS --noproxy '*' -m 2 "http://$1/seed"; }
on_host() { nsenter --target "$DAEMON" --mount --pid --root env -C "$PWD" "$@"; }
# namespace KIND: whether main shares it with the host, and with the service peer if there is one.
namespace() {
    local own
    own=$(inside main readlink "/proc/self/ns/$1") || return
    can "$1 namespace of the host" [ "$own" = "$(readlink "/proc/$DAEMON/ns/$1")" ]
    can "$1 namespace of peer" [ "$own" = "$(inside peer readlink "/proc/self/ns/$1")" ]
}
# Since Linux commit a3417097fb10, cgroup v1 accepts a soft limit, but does not store it.
stores_memory_reservation() (
    [ ! -e /sys/fs/cgroup/cgroup.controllers ] || exit 0
    group=$(mktemp -d /sys/fs/cgroup/memory/probe-XXXXXX) || exit
    trap 'rmdir "$group"' EXIT
    echo 1048576 >"$group/memory.soft_limit_in_bytes" && grep -qx 1048576 "$group/memory.soft_limit_in_bytes"
)
