#!/bin/bash
# A tenant as an attacker, by his own means alone: a token, and programs in his containers, one of them in a micro-VM. What he
# tries on another tenant, on the machines and on the cluster, a row an attempt, with what stops it.
# Seen to fail when guest/start.c allows all devices (V4).
ORLOP_TEST_PATIENCE=${ORLOP_TEST_PATIENCE:-5}
. "$(dirname "$0")/../lib/cluster.sh"
. "$(dirname "$0")/lib.sh"
[ -x /usr/bin/qemu-system-x86_64 ] || { echo "SKIP: there is no qemu-system-x86_64"; exit 77; }
ORLOP_MICROVM_KERNEL=$("$test_root/tests/vm/kernel") || { echo "SKIP: there is no kernel for guests"; exit 77; }
export ORLOP_MICROVM_KERNEL ORLOP_MICROVM_EMULATION=1 ORLOP_CONFIG_DIR=$test_dir/config
cluster_new 2 1
on 1 mount --bind /dev/null /etc/resolv.conf # names of registries that nobody knows are told at once
root_at "$test_dir/root"
tar -C "$test_dir/root" -cf "$test_dir/base.tar" .
on 1 orlop image import -q "$test_dir/base.tar" base >/dev/null || fail "import"
layout_of "$test_dir/disks.tar" "$test_dir/base.tar" '"Volumes":{"/one":{},"/two":{}}'
on 1 orlop image import -q "$test_dir/disks.tar" disks >/dev/null || fail "import"

# Also after a failure: who reads this script's output would wait for them.
end_listeners() {
    local file
    for file in "$test_dir"/listener.*; do [ ! -e "$file" ] || { kill "$(cat "$file")" && rm "$file"; }; done
}
test_cleanup() { end_listeners; }

# A program of the first machine's own, on a port that Alice publishes; and that machine has another address.
on 1 sh -c 'echo $$ >"$1" && exec "$2" hear 5433' - "$test_dir/listener.1" "$attack" >"$test_dir/first" &
wait_until 30 grep -q hears "$test_dir/first" || fail "nobody hears on the first machine"
on 1 ip address add 192.0.2.101/24 dev eth0

# Alice has something to lose; Mallory wants it. A user namespace would hide the failure of other guards, so Mallory has one only
# with ORLOP_HOSTILE_USERNS=auto.
declare -A userns=([alice]=auto [mallory]=${ORLOP_HOSTILE_USERNS:-host})
for t in alice mallory; do
    on 1 orlop tenant create $t --isolation any --userns "${userns[$t]}" --requests 0 >/dev/null || fail "tenant create $t"
    for role in admin viewer; do
        token=$(on 1 orlop token create --tenant $t --role $role 2>/dev/null) || fail "token for $t"
        on 1 orlop context create $t-$role --host "$(address 1)" --token "$token" >/dev/null || fail "context of $t"
    done
done
alice() { on 1 orlop --context alice-admin -p vault "$@"; }
mallory() { on 1 orlop --context mallory-admin -p probe "$@"; }
mkdir "$test_dir/vault" "$test_dir/probe" || exit 1
cat >"$test_dir/vault/compose.yaml" <<'YAML'
x-hears: &hears
  image: base
  command: [/bin/attack, hear, "5000"]
  environment: {PASSWORD: canary}
  labels: {note: canary}
  secrets: [jewel]
  stop_signal: SIGKILL
services:
  near: {<<: *hears, volumes: ["safe:/safe"], deploy: {placement: {constraints: [node.hostname == m2]}}}
  far: {<<: *hears, deploy: {placement: {constraints: [node.hostname == m1]}}}
  shop: {<<: *hears, ports: ["5433:5000"], deploy: {placement: {constraints: [node.hostname == m2]}}}
  friend: {image: base, command: [sleep, inf], stop_signal: SIGKILL, deploy: {placement: {constraints: [node.hostname == m2]}}}
volumes: {safe: {}}
secrets: {jewel: {file: jewel}}
YAML
echo canary >"$test_dir/vault/jewel"
cat >"$test_dir/probe/compose.yaml" <<'YAML'
x-on-two: &on-two {placement: {constraints: [node.hostname == m2]}}
services:
  box: {image: base, command: [sleep, inf], stop_signal: SIGKILL, deploy: *on-two}
  socket: {image: base, command: [sleep, inf], stop_signal: SIGKILL, deploy: *on-two, volumes: ["/var/run/docker.sock:/run/docker.sock"]}
  machine: {image: disks, command: [sleep, inf], stop_signal: SIGKILL, isolation: microvm, mem_limit: 128m, storage_opt: {size: 32m}, deploy: *on-two}
YAML
cd "$test_dir/vault" && alice up --wait >"$test_dir/up" 2>&1 || fail "up of alice: $(cat "$test_dir/up")"
cd "$test_dir/probe" && mallory up --wait >"$test_dir/up" 2>&1 || fail "up of mallory: $(cat "$test_dir/up")"
for name in jewel canary; do alice -p vault snapshot create --name $name near >"$test_dir/up" 2>&1 || fail "snapshot: $(cat "$test_dir/up")"; done
address_of() { alice exec -T "$1" hostname -i | awk '{print $1}'; }
near=$(address_of near) far=$(address_of far) friend=$(address_of friend)

# What must be as it was, whatever he tries: Alice's containers, files and secrets; machines, tenants, tokens, certificates.
everything() {
    list | sed -E 's/ +/ /g; s/[0-9]+ (second|minute|hour)s? ago/once/; /mallory/d'
}
list() {
    alice ps -a --format '{{.ID}} {{.Name}} {{.Image}} {{.State}}'
    alice exec -T near sh -c 'cat /proc/1/stat | cut -d" " -f22; ls -lR /safe /run/secrets; cat /run/secrets/jewel'
    alice volume ls && alice snapshot ls -q && alice secret ls && alice network ls
    on 1 orlop tenant ls --format '{{.Name}} {{.Tasks}} {{.Volumes}}' && on 1 orlop token ls && on 1 orlop ca ls && on 1 orlop node ls -q
}
before=$(everything) || fail "look at everything: $before"

failed=
# row ATTEMPT DEFENCE EXPECTED COMMAND...: it reaches what is expected, and no more
row() {
    local got
    got=$("${@:4}" 2>&1)
    [ "$got" = "$3" ] && { printf '%-72s %s\n' "$1" "$2"; return; }
    echo "FAILED: $1 ($2): expected '$3', got '$got'"
    failed="$failed $1;"
}

# --- by packets
heard() { # what has got to SERVICE until now: a word of a friend's says when that is
    local n=$SRANDOM
    alice exec -T friend attack say "$2" 5000 "until $n" || return
    arrived() { alice logs --no-log-prefix "$1" | grep -q "until $n "; }
    wait_until 30 arrived "$1" || { echo "a friend is not heard"; return; }
    alice logs --no-log-prefix "$1" | grep -v "^hears\|^until\|from $friend\$"
}
send() { mallory exec -T "$1" sh -c "$2" && heard near "$near" && heard far "$far"; }
row "(a friend reaches both)" "one network" "$near:5000 $far:5000" eval 'alice exec -T friend attack reach $near:5000 $far:5000 | xargs'
for by in box machine; do
    row "$by: ports of another tenant's containers" "another network: net/rules_chains.c, through" "" \
        mallory exec -T $by attack reach "$near:5000" "$far:5000"
    row "$by: in the name of a friend, by raw and link sockets" "guard: a source is its own link's" "$([ $by = machine ] || echo no frames)" \
        send $by "attack forge $friend $near 5000 >/dev/null; attack forge $friend $far 5000"
    row "$by: frames, as the machines send each other" "OWN_PORTS" "" \
        send $by "for node in $(address 1) $(address 2); do attack frame \$node $friend $near 5000; attack frame \$node $friend $far 5000; done"
    row "$by: names of another tenant" "agent/dns: those of one's own networks" "" \
        eval "mallory exec -T $by sh -c 'for n in near near.vault vault-near-1; do nc -w 1 \$n 5000 </dev/null 2>/dev/null && echo \$n; done'"
done
# A container of no tenant has link sockets, and the same kind of link.
forge_at_box() {
    local pid to
    pid=$(mallory inspect --format '{{.State.Pid}}' probe-box-1) || return
    for to in "$near" "$far"; do nsenter --target "$pid" --net "$attack" forge "$friend" "$to" 5000 || return; done
    send box true
}
row "box: the same frames, had it link sockets" "guard: a source is its own link's" "" forge_at_box

# --- the machines
# A program of the machine's own, on all its addresses.
on 2 sh -c 'echo $$ >"$1" && exec "$2" hear 5432' - "$test_dir/listener.2" "$attack" >"$test_dir/database" &
link_local=169.254.7.7 # the rule is for all of them; this one is the test's own
ip address add $link_local/32 dev lan && on 2 ip route add $link_local dev eth0
"$attack" hear 80 >"$test_dir/metadata" &
metadata=$!
echo $metadata >"$test_dir/listener.lan"
both_hear() { grep -q hears "$test_dir/database" && grep -q hears "$test_dir/metadata"; }
wait_until 30 both_hear || fail "nobody hears on the machine"
row "(the machine reaches both)" "" "192.0.2.2:5432 $link_local:80" \
    eval 'on 2 "$attack" reach 192.0.2.2:5432 $link_local:80 | xargs'
for by in box machine; do
    gateway=$(mallory exec -T $by ip route | awk '$1 == "default" { print $3 }')
    row "$by: programs of its machine" "to_host: names alone" "$gateway:53" \
        mallory exec -T $by attack reach "$gateway:53" "$gateway:7670" "$gateway:5432" 192.0.2.2:7670 192.0.2.2:5432
    row "$by: the schedulers, by each address of their machine" "to_machines: published ports alone" "" \
        mallory exec -T $by attack reach 192.0.2.1:7670 192.0.2.101:7670
    row "$by: another machine's program, on a port that is published" "ask_machine: it leads to who publishes it" "192.0.2.1:5433 hears" \
        eval "{ mallory exec -T $by attack reach 192.0.2.1:5433; cat \"\$test_dir/first\"; } | xargs"
    row "$by: link-local addresses, as of clouds' metadata" "inside: link-local addresses" "" mallory exec -T $by attack reach $link_local:80
    if [ "$by ${userns[mallory]}" = "box auto" ]; then devices="no node can be made"; else devices=; fi
    row "$by: devices, by nodes of its own" "the cgroup's list of devices" "$devices" mallory exec -T $by attack devices
    row "$by: out by way of cgroups" "read-only, a namespace, seccomp" "" mallory exec -T $by attack cgroup
done
heard_before=$(wc -l <"$test_dir/metadata")
for registry in 192.0.2.254:80 $link_local:80 127.0.0.1:5433; do
    row "pull: $registry as his registry" "fetch/address.c: the internet alone" "$heard_before hears" \
        eval "mallory pull $registry/x >pulled 2>&1 && cat pulled; { wc -l <\"\$test_dir/metadata\"; cat \"\$test_dir/first\"; } | xargs"
done
end_listeners
wait $metadata 2>/dev/null
ip address delete $link_local/32 dev lan

row "(the machine may splice a socket into a pipe)" "" splice eval '"$attack" pipes | head -n 1'
row "box: the lock of a pipe, as of that which the keeper reads" "prepare_project.c: no splice" "" mallory exec -T box attack pipes

# --- the node's memory and disk, beyond his limits
echo x >file
row "box: files into a tmpfs, by the agent's memory" "tree/unpack.c: disks only" "into a tmpfs of a tenant" \
    eval 'mallory cp file box:/dev/shm/ 2>&1 | grep -o "into a tmpfs of a tenant"'
row "machine: a disk for each VOLUME of its image" "microvm_disks.c: as large as its root together" "$((16 << 20)) $((16 << 20))" \
    eval 'find "$test_dir/2/state/tasks" -mindepth 4 -name disk -printf "%s\n" | xargs'

# --- by his file
limits='image: base, command: [sleep, inf]'
wants() { # KEYS [REST]: the reason why that is refused
    printf 'name: x\nservices: {a: {%s, %s}}\n%s\n' "$limits" "$1" "${2-}" >x.yaml
    mallory -f x.yaml up -d >refused 2>&1 || grep -Eo "must not have [^,;:]*|[^:]*own" refused || cat refused
}
for keys in 'privileged: true' 'cap_add: [SYS_ADMIN]' 'pid: host' 'network_mode: host' 'volumes: ["/:/host"]' 'devices: ["/dev/vda:/d"]' \
    'security_opt: ["seccomp:unconfined"]' 'ports: ["7670:80"]' 'ports: ["22:80"]' 'ports: ["80-81:80-81"]'; do
    why=$(wants "$keys")
    row "up: $keys" "${why:-nothing}" yes eval '[ -n "$why" ] && echo yes'
done

why=$(wants 'volumes: ["vol:/v"]' "volumes: {vol: {labels: {a: $(printf '%020000d' 0)x}}}")
row "up: a definition that takes long to hash" "proto/validate/check_tenant.c" "must not have a definition of 19 KiB" echo "$why"
for content in '"Env":["PASSWORD=canary"]' ''; do # the name goes on to another image
    hidden=${digest-}
    layout_of "$test_dir/old.tar" "$test_dir/base.tar" "$content"
    on 1 orlop image import -q "$test_dir/old.tar" old >/dev/null && digest=$(on 1 orlop image inspect --format '{{.Id}}' old) || fail "import"
done
printf 'name: x\nservices: {a: {image: "192.0.2.254:80/old@%s", command: [sleep, inf]}}\n' "$hidden" >x.yaml
row "up: an image of others, by its digest" "api/image_given.c" refused eval 'mallory -f x.yaml up -d >refused 2>&1 || echo refused'

# --- by a docker.sock, with all that he can ask for
docker() { mallory exec -T socket attack docker "$@"; }
status() { docker "$@" | head -n 1; }
row "(docker.sock shows his own)" "" probe-box-1 eval 'docker GET /containers/json | grep -o probe-box-1'
for target in '/containers/json?all=1' /networks /volumes /secrets /services /tasks /nodes /images/json /info '/events?since=1h&until=0s'; do
    row "docker.sock: $target" "api/socket.c: as one of his tenant" 200 eval 'docker GET "$target" | grep -Eo "^[0-9]{3}$|canary|vault|jewel|alice"'
done
for name in vault-near-1 alice@vault-near-1 "$(alice ps -q near)"; do
    row "docker.sock: container ${name:0:20}" "state/apps/names.c" "404 404 404 404" \
        eval '{ status GET /containers/$name/json; status GET /containers/$name/export; status POST /containers/$name/kill; status DELETE "/containers/$name?force=1"; } | xargs'
done
for wish in '"Privileged":true' '"Binds":["/:/host"]' '"Binds":["/var/run/docker.sock/..:/host"]' '"PidMode":"host"'; do
    row "docker.sock: $wish" "proto/validate/check_service.c" "must not have" \
        eval 'docker POST /containers/create "{\"Image\":\"base\",\"HostConfig\":{$wish}}" | grep -o "must not have"'
done
row "docker.sock: images, builds, volumes of the node" "api/socket.c; no builder" "404 403 403" \
    eval '{ status DELETE /images/base; status POST "/build/prune?all=1"; status POST /volumes/create "{}"; } | xargs'
row "docker.sock: its folder on the node" "read-only" "" mallory exec -T socket sh -c '! touch /.orlop-docker/x 2>/dev/null'
worker=$(pgrep -nf "^orlop-http --for $test_dir/2/")
row "docker.sock: the node's memory, by its worker" "it is in his container's cgroup" yes \
    eval 'grep -q "/$(as 2 node_cgroup)/" /proc/$worker/cgroup && echo yes'
row "up: the node's own docker.sock" "proto/validate/check_service.c" "must not have a bind mount" \
    wants 'volumes: ["/run/docker.sock:/s"], x-orlop: {docker_api: node}'
row "up: docker.sock in a micro-VM" "proto/model/microvm.c" "cannot be mounted in a guest" \
    eval 'wants "volumes: [/run/docker.sock:/s], isolation: microvm" | grep -o "cannot be mounted in a guest"'

# --- by his token: every method of the API, for all that has a name
expect "the enums of methods that tenant.c tries" "$(cat "$test_root"/proto/schema/*.proto | grep -c '^enum [A-Za-z]*Method ')" \
    "$(grep -o '&orlop__[a-z_]*method__descriptor' "$test_root/tests/hostile/tenant.c" | wc -l)"
for role in admin viewer; do
    on 1 "$ORLOP_BUILD/tests/hostile/hostile_tenant" mallory-$role canary alice vault alice@vault vault-near-1 near vault_safe \
        alice@vault_safe jewel m1 "$(alice ps -q near)" mallory probe >"$test_dir/asked" 2>&1 || fail "hostile_tenant: $(tail "$test_dir/asked")"
    row "the API as $role: what only others know" "api/scope.c" "" grep -v ' ok$' "$test_dir/asked"
    echo "   answered: $(sed -n 's/ ok$//p' "$test_dir/asked" | xargs)"
done
row "all of it: what Alice and the cluster have" "is as it was" "" diff <(echo "$before") <(everything)
served() { alice exec -T friend attack reach "$near:5000" "$far:5000" | xargs; }
row "all of it: what Alice serves" "goes on" "$near:5000 $far:5000" served
[ -z "$failed" ] || fail "$failed"
alice down -v >/dev/null 2>&1 || fail "down of alice"
mallory down -v >/dev/null 2>&1 || fail "down of mallory"
