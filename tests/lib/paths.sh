# Sourced by the tests of paths between nodes, in place of cluster.sh: an app on every node, and faults in the network.
# shellcheck shell=bash
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "${BASH_SOURCE[0]}")/cluster.sh"

# Deploys a web server on each node. It responds with its node's name.
mesh_up() {
    cd "$test_dir" || exit 1
    on 1 orlop image import "$images/busybox.tar" busybox >/dev/null || fail import
    cat >compose.yaml <<YAML
name: mesh
services:
  web:
    image: busybox
    hostname: "{{.Node.Hostname}}"
    command: [sh, -c, "mkdir -p /www; hostname | tee /www/index.html; exec httpd -f -h /www"]
    stop_signal: SIGKILL
    restart: always
    ports: ["8080:80"]
    deploy: {mode: global}
    ${1-}
YAML
    on 1 orlop up --wait >out 2>&1 || fail "up: $(cat out)"
}
# served_by N NODES: requests from the container on machine N to the service are served by exactly NODES, and none fails.
served_by() {
    [ "$(on 1 orlop exec -T "mesh-web-$1" sh -c 'for i in $(seq 20); do timeout 10 wget -qO- web || { echo failed; break; }; done' |
        sort -u | xargs)" = "$2" ]
}
# port_served_by N ADDRESS NODES: the same from machine N itself, through the published port.
port_served_by() { [ "$({ on "$1" curl -sf --fail-early -m 10 "http://$2:8080/?[1-20]" || echo failed; } | sort -u | xargs)" = "$3" ]; }

# drop MATCH: the LAN drops the overlay packets that match, until `repair`.
drop() {
    nft "add chain bridge cables faults { type filter hook forward priority 2; }" &&
        nft "add rule bridge cables faults udp dport 7671-7672 $* counter drop" || fail "nft: $*"
}
repair() { nft flush chain bridge cables faults || fail "nft flush"; }
# reported PATTERN: a problem's code or text matches.
reported() { { on 1 orlop status --format json || true; } | grep -Eq -- "$1"; }
paths_ok() {
    local status
    status=$(on 1 orlop status --format json)
    [[ $status == *'"health"'* && $status != *node.path_* ]]
}
await_problem() { wait_until 60 reported "$1" || fail "not reported: $1: $(on 1 orlop status 2>&1)"; }
await_paths_ok() { wait_until 60 paths_ok || fail "not cleared: $(on 1 orlop status 2>&1)"; }
