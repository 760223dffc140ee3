# Sourced by `net` and `overlay`.
# shellcheck shell=bash disable=SC2034
vip6=fd6f:726c:6f70:ffff:0:1:a60:2 # of 10.96.0.2

# ipv6_link HOST DEVICE TASK ADDRESS: adds IPv6 to a task's link, as attach does. HOST and TASK are namespaces.
ipv6_link() {
    ip -n "$1" neighbour add "$4" dev "$2" lladdr "$(ip netns exec "$3" cat /sys/class/net/eth0/address)"
    ip -n "$1" route replace "$4" dev "$2"
    ip -n "$3" address add "$4" dev eth0 nodad
    ip -n "$3" neighbour add fd00::1 dev eth0 lladdr "$(ip netns exec "$1" cat "/sys/class/net/$2/address")"
    ip -n "$3" route add default via fd00::1 dev eth0 onlink
}
# ipv6_results ORLOP PLAIN: compares these two IPv4 measurements with `ipv6` and `plain6`.
ipv6_results() {
    echo "   IPv6 to IPv4 without Orlop: new connections $(ratio "connections.$2" connections.plain6), bytes $(ratio "bytes.$2" bytes.plain6)"
    result ipv6-connections-to-ipv4 "$(ratio "connections.$1" connections.ipv6)" ratio '>=' 0.95
    result ipv6-throughput-to-ipv4 "$(ratio "bytes.$1" bytes.ipv6)" ratio '>=' 0.95
}
