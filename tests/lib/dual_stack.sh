# Sourced by the IPv6 tests, which define `app`: the orlop command for their current app.
# shellcheck shell=bash

# service NAME KEYS: a Compose service whose HTTP server responds with the client's address.
service() {
    cat <<YAML
  $1: {image: busybox, stop_signal: KILL, $2,
    command: [sh, -c, "mkdir -p /cgi-bin; printf '#!/bin/sh\\\\necho; env | sed -n s,^REMOTE_ADDR=,,p' >/cgi-bin/index.cgi;
      chmod +x /cgi-bin/*; head -c 300000 /dev/zero >/large; exec httpd -f"]}
YAML
}
inside() { app exec -T "$@"; }
address_of() { inside "$1" ip -o "-${2-6}" address show "${3-eth0}" | awk '{sub("/.*", "", $4); print $4; exit}'; }
aaaa() { inside "$1" nslookup -type=aaaa "$2." | awk '/^Name/ {getline; print $2}' | grep .; }
url() { case $1 in *:*) echo "http://[$1]:${2-80}/" ;; *) echo "http://$1:${2-80}/" ;; esac; }
fetch() { inside "$1" wget -qO- "$(url "${@:2}")"; }
get() { curl -fsS --noproxy '*' -m 10 "$(url "$@")"; }
# For `eventually`: ignores the brackets around IPv6 addresses.
output_matches() { "${@:2}" 2>&1 | tr -d '[]' | grep -E -- "$1" >/dev/null; }
refused() { expect_match "$1 to $2" "Connection refused" "$(inside "$1" wget -qO- "$(url "${@:2}")" 2>&1)"; }
# pings_received SERVICE FAMILY
pings_received() {
    inside "$1" cat /proc/net/snmp /proc/net/snmp6 | awk -v family="$2" '
        family == 6 && $1 == "Icmp6InEchos" {print $2}
        family == 4 && $1 == "Icmp:" {if (at) print $at; else for (i = 1; i <= NF; i++) if ($i == "InEchos") at = i}'
}
# drops_forged FAMILY SENDER SOURCE RECEIVER: a ping from SOURCE is lost, and a later genuine one arrives.
drops_forged() {
    local before target
    before=$(pings_received "$4" "$1") target=$(address_of "$4" "$1")
    expect_code 0 inside "$2" ip address add "$3" dev lo
    eventually "1 packets transmitted, 0" inside "$2" ping -c 1 -W 1 -I "$3" "$target"
    expect_code 0 inside "$2" sh -c "ip address del $3/$(($1 == 4 ? 32 : 128)) dev lo && ping -c 1 -W 60 $target"
    expect "IPv$1 pings at $4" $((before + 1)) "$(pings_received "$4" "$1")"
}
