dns:
  case: c9d93c4a
  changes:
    reaches main: 'yes'
    reaches short: 'yes'
    resolv.conf: search example.test other.test options timeout:3 ndots:2
dns without a network:
  case: 2bcd3051
  changes:
    default route: 'no'
    hosts ID: null
    interface eth0: null
    resolv.conf: nameserver 172.31.0.53
endpoint_mode=dnsrr:
  case: f2f727d3
  changes:
    addresses of peer: '2'
    container peer-1: running
    container peer-2: running
    events peer-1: create start die(115) destroy
    events peer-2: create start die(115) destroy
endpoint_mode=vip:
  case: 44f97af5
  changes:
    addresses of peer: '2'
    container peer-1: running
    container peer-2: running
    events peer-1: create start die(115) destroy
    events peer-2: create start die(115) destroy
external network:
  case: 708ddf0b
  changes:
    network is kept: 'yes'
    reaches db: 'yes'
    reaches linked: 'yes'
    reaches outsider: 'yes'
external network missing:
  case: e9227d88
  facts:
    up: fails
internal network:
  case: b35f7ee5
  changes:
    container peer-1: running
    default route: 'no'
    events peer-1: create start die(115) destroy
    published: 'no'
    reaches peer: 'yes'
ipam:
  case: 8d4a1f5e
  changes:
    address: 172.30.0.9/24
    container peer-1: running
    events peer-1: create start die(115) destroy
    gateway: default via 172.30.0.254 dev eth0
    hosts ID: 172.30.0.9
    mac: 02:00:00:00:00:09
    main resolves to: 172.30.0.9
    peer: 172.30.0.65 02:00:00:00:00:07
ipv6:
  case: 401d24ae
  changes:
    AAAA of automatic: 'yes'
    AAAA of peer: 'yes'
    address: fd00:30::9/64
    address in ip_range: 'yes'
    container automatic-1: running
    container outsider-1: running
    container peer-1: running
    events automatic-1: create start die(115) destroy
    events outsider-1: create start die(115) destroy
    events peer-1: create start die(115) destroy
    gateway: fd00:30::fe
    hosts ID: ADDRESS fd00:30::9
    inspect: '["fd00:30::9",64,"fd00:30::fe",{"IPv6Address":"fd00:30::9"}]'
    network: '[true,{"Gateway":"fd00:30::fe","IPRange":"fd00:30:0:0:1::/80","Subnet":"fd00:30::/64"}]'
    published on loopback: 'yes'
    published on the gateway: 'yes'
    reaches [fd00:30::7]: 'yes'
    reaches another network: 'no'
    reverse lookup: 'yes'
macvlan external:
  case: d06cf6d6
  changes:
    container peer-1: running
    driver: macvlan lan
    events peer-1: create start die(115) destroy
    hosts ID: 172.30.6.64 ADDRESS
    interface eth1: mtu 1500
    network is kept: 'yes'
    reaches peer: 'yes'
    the LAN reaches it: 'yes'
macvlan through the Engine API:
  case: '69985331'
  facts:
    address: 172.30.6.64
    network is removed: 'yes'
    the LAN reaches it: 'yes'
    up: succeeds
macvlan=bridge:
  case: d55ab63b
  changes:
    address: 172.30.6.9/24
    address of named: 172.30.6.10
    address of peer: 172.30.6.10
    container named: running
    events named: create start die(115) destroy
    hosts ID: 172.30.6.9
    mac: 02:00:00:00:06:09
    published: 'no'
    reaches peer: 'yes'
    routes: default via 172.30.6.1 dev eth0 172.30.6.0/24 dev eth0 scope link src 172.30.6.9
    the LAN reaches it: 'yes'
macvlan=private:
  case: 54dbe2ee
  changes:
    address: 172.30.6.9/24
    address of named: 172.30.6.10
    address of peer: 172.30.6.10
    container named: running
    events named: create start die(115) destroy
    hosts ID: 172.30.6.9
    mac: 02:00:00:00:06:09
    ping peer: 'no'
    published: 'no'
    routes: default via 172.30.6.1 dev eth0 172.30.6.0/24 dev eth0 scope link src 172.30.6.9
    the LAN reaches it: 'yes'
macvlan=vepa:
  case: dcbcb608
  changes:
    address: 172.30.6.9/24
    address of named: 172.30.6.10
    address of peer: 172.30.6.10
    container named: running
    events named: create start die(115) destroy
    hosts ID: 172.30.6.9
    mac: 02:00:00:00:06:09
    ping peer: 'no'
    published: 'no'
    routes: default via 172.30.6.1 dev eth0 172.30.6.0/24 dev eth0 scope link src 172.30.6.9
    the LAN reaches it: 'yes'
multicast:
  case: 56bb8286
  changes:
    container outsider-1: running
    container peer-1: running
    events outsider-1: create start die(115) destroy
    events peer-1: create start die(115) destroy
    hosts ID: null
    peer receives 172.30.5.255: 'yes'
    peer receives 224.0.0.1: 'yes'
    peer receives 255.255.255.255: 'yes'
    peer receives fragments: 'yes'
    pings in another network: '0'
names:
  case: b88b62b9
  changes:
    container named: running
    events named: create start die(115) destroy
    hosts host: ADDRESS
    hosts one: 172.31.0.1
    hosts six: fd00::1
    hosts two: 172.31.0.2 172.31.0.3
    ping peer: 'yes'
    reaches PEER: 'yes'
    reaches a.example.test: 'yes'
    reaches alias: 'yes'
    reaches linked: 'yes'
    reaches named: 'yes'
    reaches named.NETWORK: 'yes'
    reaches peer: 'yes'
    reaches peer.NETWORK: 'yes'
    reaches store: 'yes'
network driver=bridge:
  case: 1218222e
  changes: {}
network driver=default:
  case: 5e450afd
  facts:
    up: fails
network options:
  case: c2899035
  changes:
    interface eth0: null
    interface net0: mtu 1300
    reaches 127.0.0.1:8080: 'no'
    reaches 127.0.0.2:8080: 'yes'
    reaches 127.0.0.3:8081: 'yes'
    the host has the bridge: 'yes'
network options changed:
  case: 80d9a59c
  changes:
    container main-1: null
    events main-1: null
    interface eth0: mtu 1300
    new MTU: 'yes'
network options external:
  case: 7096ea7c
  changes:
    interface eth0: mtu 1280
network priority:
  case: 5e68b645
  changes:
    hosts ID: null
    interface eth1: mtu 1500
    network with the MAC address: inet 172.30.2
network_mode host:
  case: ec575111
  changes:
    /etc/hostname: null
    default route: 'no'
    env HOSTNAME: null
    hostname: null
    hosts ID: null
    hosts ip6-allnodes: null
    hosts ip6-allrouters: null
    hosts ip6-localhost: null
    hosts ip6-localnet: null
    hosts ip6-loopback: null
    hosts ip6-mcastprefix: null
    hosts localhost: null
    interface eth0: null
    interface lo: null
    net namespace of peer: 'no'
    net namespace of the host: 'yes'
    serves: 'yes'
    sysctl ip_unprivileged_port_start: null
    sysctl ping_group_range: null
network_mode=bridge:
  case: 2f802069
  changes:
    container named: running
    env PORT: '81'
    events named: create start die(115) destroy
    net namespace of peer: 'no'
    net namespace of the host: 'no'
network_mode=container:named:
  case: 759fa9bd
  changes:
    /etc/hostname: box
    container named: running
    env HOSTNAME: box
    env PORT: '81'
    events named: create start die(115) destroy
    hostname: box
    hosts ID: null
    hosts box: ADDRESS
    net namespace of peer: 'yes'
    net namespace of the host: 'no'
network_mode=default:
  case: a28bb3cd
  changes:
    container named: running
    env PORT: '81'
    events named: create start die(115) destroy
    net namespace of peer: 'no'
    net namespace of the host: 'no'
network_mode=none:
  case: 0c285274
  changes:
    container named: running
    default route: 'no'
    env PORT: '81'
    events named: create start die(115) destroy
    hosts ID: null
    interface eth0: null
    net namespace of peer: 'no'
    net namespace of the host: 'no'
network_mode=service:peer:
  case: 37e06ff5
  changes:
    /etc/hostname: box
    container named: running
    env HOSTNAME: box
    env PORT: '81'
    events named: create start die(115) destroy
    hostname: box
    hosts ID: null
    hosts box: ADDRESS
    net namespace of peer: 'yes'
    net namespace of the host: 'no'
port 53:
  case: 592e7b9c
  changes:
    container peer-1: running
    events peer-1: create start die(115) destroy
    published: 'yes'
    reaches peer: 'yes'
ports:
  case: 4eaf891a
  changes:
    exposed: '["70/tcp","71/udp","79/tcp","80/tcp","80/udp","81/tcp"]'
    reaches 127.0.0.1:8080: 'yes'
    reaches 127.0.0.1:8081: 'no'
    reaches 127.0.0.1:8082: 'no'
    reaches 127.0.0.1:8083: 'yes'
    reaches 127.0.0.1:8084: 'yes'
    reaches 127.0.0.1:8085: 'yes'
    reaches 127.0.0.1:8086: 'no'
    reaches 127.0.0.1:8090: 'yes'
    reaches 127.0.0.2:8081: 'yes'
    reaches 127.0.0.2:8085: 'no'
    reaches the random port: 'yes'
    udp: 0.0.0.0:8086
separate networks:
  case: 32dec663
  changes:
    both reaches hidden: 'yes'
    container both-1: running
    container hidden-1: running
    events both-1: create start die(115) destroy
    events hidden-1: create start die(115) destroy
    label: b
    reaches both: 'yes'
    reaches hidden: 'no'
