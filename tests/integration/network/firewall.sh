#!/bin/bash
# Beside the rules of Docker, ufw, firewalld and iptables-legacy, loaded while the app runs: services reach each other, names
# and the outside; a published port is as open as the host's own ports are; nothing of ours stays in others' tables.
. "$(dirname "$0")/../../lib/node.sh"
mkdir "$test_dir/fire"
cd "$test_dir/fire" || exit 1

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
nsenter --target $outside --net busybox nc -ll -p 9000 -e echo outside {hold}>&- &
server=$!

test_cleanup() {
    ip link del up0
    kill $server ${firewalld-}
    exec {hold}>&-
    wait $outside $server ${firewalld-} 2>/dev/null
    iptables-legacy -P INPUT ACCEPT
    iptables-legacy -P FORWARD ACCEPT
    iptables-legacy -F
    nft flush ruleset
}

cat >compose.yaml <<'YAML'
name: fire
services:
  web:
    image: busybox
    init: true
    # answers with the client's address; a question left unread would end it by a reset
    command: ["nc", "-ll", "-p", "80", "-e", "sh", "-c", "read -r _; cat /proc/net/tcp /proc/net/tcp6"]
    ports: ["8080:80"]
  client: {image: busybox, init: true, command: [sleep, "100000"]}
YAML

inside() { orlop exec -T client sh -c "echo | nc -w 3 $1 $2"; }
works() { [ -n "$(inside web 80)" ] && [ "$(inside 192.0.2.2 9000)" = outside ] && [ -n "$(echo | busybox nc -w 3 127.0.0.1 8080)" ]; }
from_outside() { echo | outside busybox nc -w 3 192.0.2.1 8080 2>/dev/null; }
open() { from_outside | grep -q 020200C0:; } # its own address is what the service sees
closed() (expect_no_connection outside busybox nc -w 3 192.0.2.1 8080)
says() { orlop why web | grep "port 8080/tcp is closed to other machines"; }
says_how() { says | grep -F "$1"; }
silent() { ! says; }
# check FIREWALL open | closed COMMAND: that opens it
check() {
    wait_until 20 works || fail "$1: services, names or the way out"
    wait_until 20 "$2" || fail "$1: the published port is not $2 to others"
    if [ "$2" = open ]; then wait_until 20 silent; else wait_until 20 says_how "$3"; fi || fail "$1: why: $(orlop why web)"
}

# As Docker leaves it: nobody wants that port closed.
docker() {
    iptables-nft-restore <<'RULES'
*filter
:INPUT ACCEPT
:FORWARD DROP
:DOCKER-USER -
-A FORWARD -j DOCKER-USER
-A FORWARD -o docker0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
-A DOCKER-USER -j RETURN
COMMIT
RULES
}
# As ufw does: nothing comes in that is not allowed.
ufw() {
    iptables-nft-restore <<RULES
*filter
:INPUT DROP
:FORWARD DROP
:ufw-user-input -
-A INPUT -i lo -j ACCEPT
-A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
-A INPUT -j ufw-user-input
-A FORWARD -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
$1
COMMIT
RULES
}
# As firewalld does, in a table made with nft, behind the others.
native() {
    nft -f - <<RULES
table inet wall
delete table inet wall
table inet wall {
    chain in { type filter hook input priority filter + 10; policy accept;
        ct state established,related accept
        iifname "lo" accept
        $1
        reject with icmpx admin-prohibited
    }
    chain through { type filter hook forward priority filter + 10; policy accept;
        ct state established,related accept
        reject with icmpx admin-prohibited
    }
}
RULES
}

docker
node_start
import busybox
orlop up --wait >"$test_dir/out" 2>&1 || fail "up: $(cat "$test_dir/out")"
check "Docker's rules" open
docker
check "Docker's rules, once more" open
ufw ""
check "ufw's rules" closed "ufw allow 8080/tcp"
orlop up 2>&1 | grep -q "ufw allow 8080/tcp" || fail "up does not say that the port is closed"
ufw "-A ufw-user-input -p tcp --dport 8080 -j ACCEPT"
check "ufw allow 8080/tcp" open
# Only the chain with the ports is replaced, because the agent limits how often it restores its own rules.
ufw_ports() { iptables-nft -R ufw-user-input 1 -p tcp "$@" || fail "iptables $*"; }
for ports in "-m multiport --dports 22,8080" "-m multiport --dports 22,8000:8090,9000" "--dport 8000:8090" "! --dport 22"; do
    ufw_ports -m multiport --dports 22,8000:8079,8081 -j ACCEPT
    wait_until 20 says || fail "iptables with other ports"
    # shellcheck disable=SC2086 # a list of options
    ufw_ports $ports -j ACCEPT
    check "iptables with $ports" open
done
ufw_ports --sport 8080 -j ACCEPT
check "iptables with a source port" closed "ufw allow 8080/tcp"
iptables-nft -N ufw-user-limit-accept
iptables-nft -A ufw-user-limit-accept -j ACCEPT
ufw_ports --dport 8080 -j ufw-user-limit-accept
check "ufw limit 8080/tcp" open
iptables-nft -S >/dev/null || fail "iptables cannot read its tables any more"
nft flush ruleset
native ""
check "a table of nft" closed "nft insert rule inet wall in tcp dport 8080 accept (also add that rule to the file"
expect_code 0 nft "add chain inet wall ports; insert rule inet wall in iifname up0 jump ports"
native_ports() { nft -f - <<<"flush chain inet wall ports; table inet wall { chain ports { $1; }; }" || fail "nft $1"; }
# The last three are rules that Orlop cannot read.
for rule in "tcp dport 8080 accept" "tcp dport { 22, 8080 } accept" "tcp dport 8000-8090 accept" "tcp dport { 22, 8000-8080 } accept" \
    "tcp dport { 22, 8080-65535 } accept" "tcp dport > 1024 accept" "tcp dport vmap { 22 : drop, 8080 : accept }" \
    "tcp dport != { 22, 23 } accept" "meta l4proto . th dport { tcp . 8080, udp . 53 } accept" \
    "tcp dport . ip saddr { 8080 . 192.0.2.2, 22 . 192.0.2.3 } accept"; do
    native_ports "tcp dport { 22, 443 } accept; tcp dport { 8000-8079, 8081-9000 } accept; tcp dport 1-8079 accept; tcp dport > 8080 accept"
    wait_until 20 says || fail "nft with other ports"
    native_ports "$rule"
    check "nft with $rule" open
done
nft delete table inet wall
# Translated from iptables' rules: its names, and what it cannot read.
nft -f - <<'RULES'
table ip filter {
    chain FORWARD { type filter hook forward priority filter; policy drop; ct state established accept
    }
}
RULES
check "a table of nft with iptables' names" open
nft delete table ip filter
if iptables-legacy -P FORWARD DROP 2>/dev/null; then # not every kernel has it
    check "iptables-legacy" open
    iptables-legacy -P INPUT DROP
    iptables-legacy -A INPUT -i lo -j ACCEPT
    iptables-legacy -A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
    check "iptables-legacy, closed" closed "iptables-legacy -I INPUT -p tcp --dport 8080 -j ACCEPT"
    # In a chain of their own, because Orlop inserts a rule into INPUT at any time.
    iptables-legacy -N ports
    iptables-legacy -A INPUT -j ports
    iptables-legacy -I ports -p tcp --dport 8080 -j ACCEPT
    check "iptables-legacy with the port" open
    iptables-legacy -R ports 1 -p tcp -m multiport --dports 22,8000:8079 -j ACCEPT
    check "iptables-legacy with other ports" closed "also add that rule to the file"
    iptables-legacy -R ports 1 -p tcp -m multiport --dports 22,8000:8080 -j ACCEPT
    check "iptables-legacy with a list of ports" open
    iptables-legacy -P INPUT ACCEPT
    iptables-legacy -F INPUT
    iptables-legacy -F ports
    iptables-legacy -X ports
fi
ufw ""
check "ufw's rules again" closed ""

# The real one, where it is installed and the machine itself does not use it (in the guest of tests/vm).
if [ -S /run/dbus/system_bus_socket ] && command -v firewalld >/dev/null && ! firewall-cmd --state 2>/dev/null; then
    nft flush ruleset
    firewalld --nofork --nopid >"$test_dir/firewalld" 2>&1 &
    firewalld=$!
    wait_until 60 firewall-cmd --state || fail "firewalld does not start: $(cat "$test_dir/firewalld")"
    check firewalld closed "firewall-cmd --add-port=8080/tcp && firewall-cmd --permanent --add-port=8080/tcp"
    eval "$(says | sed 's/.*to open it: //')" >/dev/null || fail "the advice fails"
    check "firewalld with the port" open
    firewall-cmd --quiet --reload
    check "firewalld, reloaded" open
    firewall-cmd --quiet --permanent --remove-port=8080/tcp
    firewall-cmd --quiet --reload
    check "firewalld, reloaded without the port" closed "firewall-cmd --add-port=8080/tcp"
else
    skip_case "firewalld: needs D-Bus and a firewalld that is not running"
fi

node_stop
expect_empty "left in others' tables" eval "(nft list ruleset && iptables-legacy-save) | grep -w 'ol[+*]\|orlop'"
