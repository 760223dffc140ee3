#!/bin/bash
# userns_mode: auto, and the default of new tenants: root of a container is not the host's, files keep their owners on disk,
# and exec, cp, health checks, secrets, snapshots and shared namespaces work.
# shellcheck disable=SC2016
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
cd "$test_dir" || exit 1
node_start
import busybox
inside() { orlop exec -T "$1" sh -ec "$2" </dev/null 2>&1 | xargs; }
owners() { stat -c %u:%g "$@" | xargs; }
once() { # SETTINGS COMMAND...: in a new container
    echo "{services: {once: {image: ${image-busybox}, $1}}, volumes: {seeded: {}}}" >once.yaml
    orlop -p once -f once.yaml run -T --rm once "${@:2}" </dev/null
}
mkdir host && echo hush >secret
cat >compose.yaml <<'YAML'
name: u
x-box: &box {image: busybox, command: [sleep, inf], userns_mode: auto, stop_grace_period: 0s}
services:
  main:
    <<: *box
    hostname: named
    working_dir: /made/here
    ipc: shareable
    sysctls: {kernel.msgmax: 7777, fs.mqueue.msg_max: 7, net.ipv4.ping_group_range: 5 100}
    volumes: [data:/data, ./host:/host, {type: image, source: busybox, target: /image}]
    tmpfs: ["/scratch:uid=7,gid=8"]
    devices: [/dev/null:/dev/other]
    secrets: [{source: key, uid: "33", gid: "34", mode: 0400}]
    healthcheck: {test: "awk '$$2 == 0 {exit 1}' /proc/self/uid_map", start_period: 600s, start_interval: 200ms, timeout: 60s}
  side: {<<: *box, network_mode: "service:main", pid: "service:main", ipc: "service:main", volumes: [data:/data]}
  user: {<<: *box, user: "1000:1001", init: true, tty: true, sysctls: {net.core.somaxconn: 77}}
volumes: {data: {}}
secrets: {key: {file: secret}}
YAML
mkdir -p seed/filled && touch seed/filled/file && chown 70:71 seed/filled/file
expect_code 0 orlop up --wait

echo "== identity"
read -r zero first count <<<"$(inside main 'cat /proc/1/uid_map')"
expect "the map" "0 1543503872 65536" "$zero $first $count"
expect "users on the host" "$first $((first + 1000))" "$(ps -o uid= -p "$(node_processes | paste -sd,)" | sort -un | xargs)"
expect "capabilities of init and of an exec" 1 "$(inside main 'grep -h ^CapBnd /proc/1/status /proc/self/status | uniq | grep -c a80425fb')"
expect "owners inside" 0:0 "$(inside main 'stat -c %u:%g / /bin/sh /dev /dev/null /dev/other /dev/shm /dev/mqueue /etc/hosts /data /host /image/bin . | uniq')"
expect "secret and tmpfs" "33:34 7:8 hush" "$(inside main 'stat -c %u:%g /run/secrets/key /scratch; cat /run/secrets/key')"
expect "its namespaces" "named 7777 7 5 100" \
    "$(inside main 'hostname; cd /proc/sys; cat kernel/msgmax fs/mqueue/msg_max net/ipv4/ping_group_range')"
expect "a sysctl that older kernels hide" 77 "$(inside user 'cat /proc/sys/net/core/somaxconn')"
expect "streams and terminal" "1000 1000:5" "$(inside user 'id -u >/dev/stdout; stat -c %u:%g /dev/console')"
expect_match "the host's files in /proc" "Operation not permitted" "$(inside main 'chmod 444 /proc/version')"
expect_match "top" "^root .*sleep" "$(orlop top main)"

echo "== shared namespaces"
inside main 'echo shared >/dev/shm/x' >/dev/null
expect "one user namespace, and raw sockets" "$(inside main 'readlink /proc/1/ns/user') shared" \
    "$(inside side 'readlink /proc/self/ns/user; ping -c 1 user >/dev/null; cat /dev/shm/x')"

echo "== owners on disk"
data=$ORLOP_STATE_DIR/volumes/u_data/_data
expect_empty "writes" inside main 'for d in /data /host /etc; do touch $d/a $d/b; chown 5:6 $d/b; done; rm /bin/vi; echo >>/etc/passwd; echo >>/etc/hosts'
expect "volume, bind, root" "0:0 5:6 0:0 5:6 0:0 5:6" "$(owners "$data"/[ab] host/[ab] "$ORLOP_STATE_DIR"/tasks/*/upper/etc/[ab])"
expect_code 0 orlop cp secret main:/data/copied
expect_code 0 orlop cp -a seed/filled main:/data/
expect "cp into it" "0:0 70:71" "$(owners "$data"/{copied,filled/file})"
expect_match "cp out of it" " 5/6 " "$(orlop cp main:/data/b - | tar tv --numeric-owner)"
expect_code 0 orlop snapshot create --name before
inside main 'rm /data/b /etc/b' >/dev/null
expect_code 0 orlop restore --from before --no-snapshot --no-binds --yes
expect "after a rollback" "5:6 5:6" "$(inside main 'stat -c %u:%g /data/b /etc/b')"
expect_code 0 orlop commit main committed
expect "a volume filled from a committed image" 5:6 "$(image=committed once 'userns_mode: auto, volumes: [seeded:/etc]' stat -c %u:%g /etc/b)"
# The agent is still deleting the one-off's directory, which is an error for find even with -ignore_readdir_race.
list_host_ids() { find "$ORLOP_STATE_DIR" host -uid +65535 -o -gid +65535 >host-ids; }
wait_until 60 list_host_ids || fail "cannot list the files: $(list_host_ids 2>&1)"
expect_empty "host IDs on disk" cat host-ids

echo "== after the agent and the keeper were killed"
kill -KILL "$(holder agent)" "$(holder keeper)"
wait_until 60 orlop exec -T main true || fail "no exec"
expect "an exec" "0 $first 65536" "$(inside main 'cat /proc/self/uid_map')"

echo "== refusals"
refused() { # PATTERN COMMAND...
    out=$("${@:2}" 2>&1 </dev/null) && fail "accepted: ${*:2}"
    expect_match "${*:2}" "$1" "$out"
}
refused "has only IDs 0 to 65535" orlop exec -T -u 70000 main true
refused "memory of a container with" orlop snapshot create --memory
refused "cannot be combined with .privileged" once 'userns_mode: auto, privileged: true' true
refused "cannot be combined with .network_mode: host" once 'userns_mode: auto, network_mode: host' true
refused "/p: .*needs id-mapped mounts" once 'userns_mode: auto, volumes: [/proc:/p]' true
refused "is not auto or host" orlop tenant create odd --userns yes
expect_code 0 orlop down -v

echo "== tenants"
range_of() { ORLOP_TENANT=$1 once "${2-}" awk '{print $2}' /proc/self/uid_map; }
for tenant in a b; do expect_code 0 orlop tenant create $tenant --isolation any; done
expect_code 0 orlop tenant create c --isolation any --userns host
expect_code 0 orlop tenant update a --tasks 5
expect "a range each, without opting out" "$((first + 2 * count)) $((first + 3 * count)) 0" "$(range_of a) $(range_of b 'userns_mode: host') $(range_of c)"
expect "without one, /proc is guarded by mounts" 1 "$(ORLOP_TENANT=c once '' grep -c ' /proc/meminfo ro,' /proc/self/mountinfo)"
expect_code 0 orlop tenant update c --userns auto
expect "turned on later" $((first + 4 * count)) "$(range_of c)"
node_stop
