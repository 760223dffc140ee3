#!/bin/bash
# `up --dry-run` reports what the node would refuse, as the start itself does, and changes nothing.
[ -n "${LACKS_WAKE_ALARM-}" ] || [ "$UID" != 0 ] || LACKS_WAKE_ALARM=1 exec setpriv --bounding-set -wake_alarm --inh-caps -wake_alarm "$0" "$@"
. "$(dirname "$0")/../../lib/node.sh"
cd "$test_dir" || exit 1
# First, because a new address makes the agent reconnect.
ip link add lan type veth peer name router && ip address add 192.0.2.1/24 dev lan && ip link set lan up || fail "no LAN"
node_start >/dev/null
import busybox
eventually " up " orlop node ls # a dry run does not wait for the node

service() { printf 'name: p\nservices: {a: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL, %s}}\n%s\n' "$1" "${2-}" >compose.yaml; }
checked() { out=$(orlop up --dry-run 2>&1); code=$?; [[ $out != *"Not checked"* ]]; }
dry_run() { wait_until 60 checked && [ "$code" = "$1" ] || fail "the dry run exits with $code, not $1: $out"; }
why_says() { grep -Eq -- "$1" <<<"$(orlop why a 2>&1)"; }
refused() { # PATTERN KEYS [TOP-LEVEL]
    service "${@:2}"
    dry_run 1
    expect_match "the dry run" "p-a-1  Error: .*$1" "$out"
    expect_code 0 orlop up -d
    wait_until 60 why_says "$1" || fail "the start is not refused with '$1': $(orlop why a 2>&1)"
    expect_code 0 orlop down -v
}

# A DNS server of the host, which uses SO_REUSEPORT as Unbound does.
python3 -c '
import signal, socket
s = socket.socket(type=socket.SOCK_DGRAM)
s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
s.bind(("127.0.0.53", 53))
open("bound", "w")
signal.pause()' &
listener=$!
test_cleanup() { kill "$listener" 2>/dev/null; ip link delete lan; }
wait_until 60 test -e bound || fail "no listener"
touch file

refused "port 53/udp is taken by python3" "ports: ['53:53/udp']"
refused "8080/tcp cannot be published" "ports: ['192.0.2.9:8080:80']"
refused "device /dev/missing" "devices: [/dev/missing]"
refused "file is not a device" "devices: ['$PWD/file:/dev/x']"
refused "missing.*No such file" "volumes: [{type: bind, source: ./missing, target: /x, bind: {create_host_path: false}}]"
refused "Not a directory" "volumes: ['./file/below:/x']"
refused "missing.*No such file" "volumes: ['vol:/x']" "volumes: {vol: {driver_opts: {type: none, o: bind, device: $PWD/missing}}}"
refused "sysctl net.ipv4.missing" "sysctls: {net.ipv4.missing: 1}"
refused "rejected the value many" "sysctls: {net.core.somaxconn: many}"
refused "cannot set nofile to 4000000000" "ulimits: {nofile: 4000000000}"
refused "capability WAKE_ALARM is not available" "cap_add: [WAKE_ALARM]"
refused "this node has (no AppArmor|not loaded the profile missing)" "security_opt: [apparmor=missing]"
refused "cannot mount on /proc: it is a kernel" "volumes: ['/proc:/proc:ro']"
refused "cannot mount on /sys/kernel: it is a kernel" "tmpfs: [/sys/kernel]"
refused "/sys/missing" "volumes: ['/sys/missing:/x:ro']"
refused "network p_default: .*lan" "" "networks: {default: {ipam: {config: [{subnet: 192.0.2.0/25}]}}}"
ip address add 2001:db8::1/64 dev lan nodad || fail "cannot add an IPv6 address"
refused "2001:db8::/64 is taken" "" "networks: {default: {enable_ipv6: true, ipam: {config: [{subnet: '2001:db8::/64'}]}}}"
ip address del 2001:db8::1/64 dev lan
refused "no interface missing" "" "networks: {default: {driver: macvlan, driver_opts: {parent: missing}, ipam: {config: [{subnet: 192.0.2.0/24}]}}}"

token=$(orlop token create --api --role admin 2>hint) && url=$(grep -o 'http://[^/]*' hint) || fail "no API: $(<hint)"
api_predicts() {
    out=$(jq -Rs '{name: "p", dry_run: true, files: {"compose.yaml": .}}' compose.yaml |
        curl -s --noproxy '*' -H "Authorization: Bearer $token" -d @- "$url/api/v1/deploy")
    [[ $out == *"p-a-1 would not start on "*"no interface missing"* ]]
}
wait_until 60 api_predicts || fail "the HTTP API: $out"

kill "$listener" && wait "$listener"
before=$(sysctl net.core.somaxconn kernel.msgmax)
fine="volumes: ['./new:/x'], devices: ['/dev/zero:/dev/x'], sysctls: {net.core.somaxconn: 77, kernel.msgmax: 7777, net.ipv4.conf.eth0.rp_filter: 2}"
subnet="networks: {default: {ipam: {config: [{subnet: 198.51.100.0/24}]}}}"
service "$fine, ports: ['53:53/udp', '8080:80']" "$subnet"
dry_run 0
expect "the host's sysctls" "$before" "$(sysctl net.core.somaxconn kernel.msgmax)"
[ ! -e new ] || fail "the dry run created a directory"
expect_code 0 orlop up
# Its own ports and subnet, and the containers' DNS server, are no obstacle.
service "$fine, ports: ['53:53/tcp', '127.0.0.1:8080:80']" "$subnet"
dry_run 0
expect_match "the plan" "Recreated" "$out"

# What monitoring agents ask for.
service "volumes: ['/sys:/sys:ro', '/sys/fs/cgroup:/sys/fs/cgroup:ro', '/proc:/host/proc:ro', '/proc/mounts:/host/mounts:ro'],
  cap_add: [SYS_PTRACE], ulimits: {nofile: 512},
  security_opt: ['apparmor:docker-default', 'label:type:spc_t', 'no-new-privileges=True']" "$subnet"
dry_run 0
expect_code 0 orlop up
expect "the host's /sys" "$(stat -c %d /sys /sys/fs/cgroup)" "$(orlop exec -T a stat -c %d /sys /sys/fs/cgroup)"
expect "the host's root mount" "$(grep ' / ' /proc/1/mounts)" "$(orlop exec -T a grep ' / ' /host/mounts)"

expect_code 0 orlop network create proxy
service "networks: [proxy], labels: [traefik.enable=true]" "networks: {proxy: {external: true}}"
dry_run 0
expect_match "the plan" "its Traefik labels get no route: a Traefik on its external network" "$out"
