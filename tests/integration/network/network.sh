#!/bin/bash
# Names, virtual addresses, published ports, isolation; client's address kept; a flushed ruleset repaired.
. "$(dirname "$0")/../../lib/node.sh"
app=$test_dir/net
mkdir "$app"
cd "$app" || exit 1

# An "outside" host on a veth.
mkfifo "$test_dir/hold"
unshare --net cat "$test_dir/hold" &
outside=$!
exec {hold}>"$test_dir/hold"
wait_until 10 sh -c "[ \"\$(readlink /proc/$outside/ns/net)\" != \"\$(readlink /proc/self/ns/net)\" ]" || fail "outside namespace"
ip link add up0 type veth peer name eth0 netns $outside
ip address add 192.0.2.1/24 dev up0
ip link set up0 up
outside() { nsenter --target $outside --net "$@"; }
outside ip link set lo up
outside ip address add 192.0.2.2/24 dev eth0
outside ip link set eth0 up

test_cleanup() {
    ip link del up0
    exec {hold}>&-
    wait $outside 2>/dev/null
}

node_start
import busybox
cat >compose.yaml <<'YAML'
name: net
services:
  web:
    image: busybox
    # answers with its own name and the client's address; a question left unread would end it by a reset
    command: ["nc", "-ll", "-p", "8000", "-e", "sh", "-c", "read -r _; hostname; cat /proc/net/tcp /proc/net/tcp6"]
    ports: ["8080:8000", "127.0.0.1:8081:8000", "192.0.2.1:8082:8000"]
    deploy: {replicas: 2}
    networks: {default: {aliases: [shopfront]}, back: {}}
  client:
    image: busybox
    command: [sleep, "100000"]
  lonely:
    image: busybox
    command: [sleep, "100000"]
    networks: [inner]
  quiet:
    image: busybox
    command: ["nc", "-ll", "-p", "5432", "-e", "echo", "quiet"]
    networks: [inner]
  db:
    image: busybox
    command: ["nc", "-ll", "-p", "5432", "-e", "echo", "db"]
    networks: [back]
networks:
  # what the user chose does all that the others do
  back: {ipam: {config: [{subnet: 192.168.214.0/24, gateway: 192.168.214.254, ip_range: 192.168.214.64/26}]}}
  inner: {internal: true}
YAML
orlop up --wait >"$test_dir/out" 2>&1 || fail "up: $(cat "$test_dir/out")"
inside() { local s=$1; shift; orlop exec -T "$s" "$@"; }

# names
lookup() { inside "$1" nslookup "$2" 2>&1; }
known() { [ "$(lookup client tasks.web | grep '^Address.*10\.8' | grep -vc ':53')" = "$1" ]; }
wait_until 30 known 2 || fail "tasks.web: $(lookup client tasks.web)" # the node learns who runs just after `up` does
vip=$(lookup client web | sed -n 's/^Address[^:]*: *\(10\.96[0-9.]*\).*/\1/p' | head -1)
expect_match "VIP of web" '^10\.96\.' "$vip"
expect "alias" "$vip" "$(lookup client shopfront | sed -n 's/^Address[^:]*: *\(10\.96[0-9.]*\).*/\1/p' | head -1)"
expect_match "unknown name" 'NXDOMAIN|can.t find|server can' "$(lookup client nosuchname)"
expect_match "db is not on the default network" 'NXDOMAIN|can.t find|server can' "$(lookup client db)"

# VIP, any port that the service listens on
answer() { inside client sh -c "echo | nc -w 3 $1 $2 | head -1"; }
expect_match "web by name" '.' "$(answer web 8000)"
expect "both replicas answer" 2 "$(for _ in $(seq 40); do answer web 8000; done | sort -u | wc -l)" # a random one each time

# published: everywhere, loopback only, one address only
got() { echo | timeout 5 nc -w 3 "$1" "$2" 2>/dev/null | head -1; }
ogot() { echo | outside timeout 5 nc -w 3 "$1" "$2" 2>/dev/null; }
expect_match "127.0.0.1:8080" '.' "$(got 127.0.0.1 8080)"
expect_match "[::1]:8080" '.' "$(got ::1 8080)"
expect_match "127.0.0.1:8081" '.' "$(got 127.0.0.1 8081)"
expect_match "192.0.2.1:8082 from here" '.' "$(got 192.0.2.1 8082)"
expect_match "8080 from outside" '.' "$(ogot 192.0.2.1 8080)"
expect_match "client's address kept" '020200C0:' "$(ogot 192.0.2.1 8080)"
expect_match "8082 from outside" '.' "$(ogot 192.0.2.1 8082)"
expect_no_connection outside busybox nc -w 3 192.0.2.1 8081
expect_no_connection busybox nc -w 3 127.0.0.1 8082

# isolation
web_back=$(lookup db web | sed -n 's/^Address[^:]*: *\(10\.96[0-9.]*\).*/\1/p' | head -1)
expect_match "db reaches web over back" '.' "$(inside db sh -c "echo | nc -w 3 $web_back 8000 | head -1")"
db_vip=$(lookup web db | sed -n 's/^Address[^:]*: *\(10\.96[0-9.]*\).*/\1/p' | head -1)
expect "web reaches db over back" db "$(inside web nc -w 3 "$db_vip" 5432 </dev/null)"
expect_no_connection inside client nc -w 2 "$db_vip" 5432
expect "internal network: a service by its name" quiet "$(inside lonely sh -c 'echo | nc -w 3 quiet 5432')"
expect_no_connection inside lonely nc -w 2 192.0.2.1 8080

expect "db's address and its gateway" "192.168.214.254 192.168.214" "$(inside db ip route | sed -n 's/^default via \([0-9.]*\).*/\1/p') $(inside db hostname -i | cut -d. -f1-3)"
expect "db gets out" "yes" "$(ip_out() { outside timeout 120 nc -l -p 9000 </dev/null >/dev/null 2>&1 & wait_until 5 outside sh -c 'grep -q :2328 /proc/net/tcp*'; inside db nc -w 3 192.0.2.2 9000 </dev/null && echo yes; }; ip_out)"

last=$(inside db hostname -i | cut -d. -f4)
[ "$last" -ge 64 ] && [ "$last" -lt 128 ] || fail "ip_range: db has .$last"

# a subnet that this node uses itself: said, and nobody is cut off
mkdir ../taken
cat >../taken/compose.yaml <<'YAML'
name: taken
services: {one: {image: busybox, command: [sleep, "100000"]}}
networks: {default: {ipam: {config: [{subnet: 192.0.2.0/24}]}}}
YAML
orlop -f ../taken/compose.yaml up -d >"$test_dir/out" 2>&1 || fail "up of taken: $(cat "$test_dir/out")"
said() { orlop -f ../taken/compose.yaml ps -a | grep -q 'network taken_default: subnet 192.0.2.0/24 is taken on this node: up0 leads to 192.0.2.0/24'; }
wait_until 20 said || fail "taken subnet: $(orlop -f ../taken/compose.yaml ps -a)"
expect_match "outside is still reached" '.' "$(ogot 192.0.2.1 8080)"
orlop -f ../taken/compose.yaml down >/dev/null || fail "down of taken"

# somebody else has port 53 of a gateway: said, and names are there soon after he has gone
python3 - >"$test_dir/bound" <<'PY' &
import signal, socket
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.setsockopt(socket.IPPROTO_IP, 15, 1)  # IP_FREEBIND: the gateway is not there yet
s.bind(("192.168.216.254", 53))
print("bound", flush=True)
signal.pause()
PY
other=$!
wait_until 20 grep -q bound "$test_dir/bound" || fail "port 53 cannot be taken"
mkdir ../late
cat >../late/compose.yaml <<'YAML'
name: late
services: {one: {image: busybox, command: [sleep, "100000"]}}
networks: {default: {ipam: {config: [{subnet: 192.168.216.0/24, gateway: 192.168.216.254}]}}}
YAML
orlop -f ../late/compose.yaml up --wait >"$test_dir/out" 2>&1 || fail "up of late: $(cat "$test_dir/out")"
said() { grep -q 'ev=dns.apply .*port 53 of 192.168.216.254' "$ORLOP_RUN_DIR/logs/agent.log"; }
wait_until 20 said || fail "nobody says that port 53 is taken"
kill $other
wait $other 2>/dev/null
named() { orlop -f ../late/compose.yaml exec -T one nslookup one >"$test_dir/out" 2>&1; }
wait_until 30 named || fail "names are not there when port 53 is free again: $(cat "$test_dir/out")"
orlop -f ../late/compose.yaml down >/dev/null || fail "down of late"

# several apps behind one door, in a network made by hand before them
for i in blog wiki door; do
    mkdir "../$i"
    cat >"../$i/compose.yaml" <<YAML
name: $i
services: {$i: {image: busybox, command: ["nc", "-ll", "-p", "8000", "-e", "echo", "$i"], networks: {proxy: {aliases: [$i.example]}}}}
networks: {proxy: {external: true}}
YAML
done
sed -i 's/"nc".*"door"]/"nc", "-ll", "-p", "80", "-e", "sh", "-c", "read -r to; echo | nc -w 3 $$to 8000"], ports: ["8090:80"]/' ../door/compose.yaml
of() { local name=$1; shift; orlop -f "../$name/compose.yaml" "$@"; }
expect_code 5 of blog up
expect_match "nobody has made it" 'network "proxy" not found; create it with `orlop network create proxy`' "$out"
expect_code 0 orlop network create --driver bridge --subnet 192.168.215.0/24 proxy
expect "its name" proxy "$out"
for i in blog wiki door; do expect_code 0 of $i up; done
through() { echo "$1" | nc -w 5 127.0.0.1 8090 | grep -q "$2"; }
wait_until 20 through blog.example blog || fail "the blog is not reached"
wait_until 20 through wiki wiki || fail "the wiki is not reached"
expect_match "who is in it" '"name": "blog-blog-1"' "$(orlop network inspect proxy)"
expect_code 1 orlop network create proxy
expect_match "made twice" "already exists" "$out"
expect_code 1 orlop network rm proxy
expect_match "in use" "network proxy is in use by app" "$out"
expect_code 0 orlop network prune -f
expect "nothing to prune" "" "$out"
for i in door blog wiki; do expect_code 0 of $i down; done
expect "it stays" proxy "$(orlop network ls -q | grep proxy)"
expect_code 0 orlop network rm proxy
expect_code 5 orlop network rm proxy

# somebody flushes the ruleset
nft flush ruleset
wait_until 20 sh -c "nft list tables | grep -qw orlop" || fail "the ruleset was not repaired"
again() { [ -n "$(ogot 192.0.2.1 8080)" ] && [ -n "$(answer web 8000)" ]; }
wait_until 20 again || fail "no connection after a flush"

# a namespace that outlives its task, as one does while a socket's last packet is not answered
for pid in $(node_processes); do
    if tr '\0' ' ' <"/proc/$pid/cmdline" 2>/dev/null | grep -q '^sleep 100000'; then break; fi
done
exec {namespace}<"/proc/$pid/ns/net"
orlop down >/dev/null || fail "down"
exec {namespace}<&-
expect_empty "links after down" eval "ip -o link show | grep -o 'olv[^:@]*\|olg[^:@]*'"
node_stop
