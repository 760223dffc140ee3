names:
  main: {links: ["peer:linked"], extra_hosts: ["one:172.31.0.1", "two=172.31.0.2", "two=172.31.0.3", "six=[fd00::1]", "host:host-gateway"]}
  services: {peer: {container_name: named, hostname: store, expose: [90], networks: {default: {aliases: [alias, a.example.test]}}}}
  inside: |
    reaches peer named; tries PEER linked alias a.example.test store
    can "ping peer" ping -c 1 peer
  after: for name in peer named; do can "reaches $name.NETWORK" inside main wget -qO- "http://$name.${PROJECT}_default/seed"; done
separate networks:
  main: {networks: [front]}
  services: {both: {networks: [front, back]}, hidden: {networks: [back]}}
  networks: {front: {name: custom, enable_ipv4: true, enable_ipv6: false, labels: {a: b}}, back: {}}
  inside: reaches both; tries hidden
  after: |
    can "both reaches hidden" await inside both wget -qO- http://hidden/seed
    fact label jq -r .Labels.a <(api /networks/custom)
internal network:
  main: {ports: ["8080:80"]}
  services: {peer: {}}
  networks: {default: {internal: true}}
  inside: reaches peer
  after: can published get 127.0.0.1:8080
network driver:
  each: [bridge, default]
  networks: {default: {driver: VALUE}}
ipam:
  main: {networks: {default: {ipv4_address: 172.30.0.9, mac_address: "02:00:00:00:00:09"}}}
  services: {peer: {mac_address: "02:00:00:00:00:07"}}
  networks: {default: {ipam: {driver: default, config: [{subnet: 172.30.0.0/24, gateway: 172.30.0.254, ip_range: 172.30.0.64/31, aux_addresses: {a: 172.30.0.64}}]}}}
  inside: fact address address eth0; fact mac cat /sys/class/net/eth0/address; fact gateway sh -c 'ip route | grep default'
  after: |
    fact peer inside peer sh -c 'hostname -i; cat /sys/class/net/eth0/address'
    resolved() { inside peer nslookup -type=a main. | awk '/^Name/ {getline; print $2}' | grep .; }
    await resolved; fact "main resolves to" resolved
network priority:
  main: {mac_address: "02:00:00:00:00:07", networks: {a: {}, b: {priority: 9}}}
  networks: {a: {ipam: {config: [{subnet: 172.30.1.0/24}]}}, b: {ipam: {config: [{subnet: 172.30.2.0/24}]}}}
  inside: fact "network with the MAC address" sh -c 'ip address | grep -A 1 02:00:00:00:00:07 | grep -o "inet 172.30.."'
  varies: hosts (ID|main|PROJECT)
external network:
  before: engine network create shared >&2; compose -p other -f other.yaml up -d >&2
  files: {other.yaml: "{services: {db: {image: probe, container_name: outsider}}, networks: {default: {name: shared, external: true}}}"}
  main: {external_links: ["outsider:linked"]}
  networks: {default: {external: {name: shared}}}
  inside: reaches db outsider linked
  finally: compose -p other -f other.yaml down >&2; can "network is kept" engine network rm shared
external network missing:
  networks: {default: {name: missing, external: true}}
network_mode:
  each: [none, bridge, default, "service:peer", "container:named"]
  main: {network_mode: VALUE, depends_on: [peer], environment: {PORT: 81}}
  services: {peer: {container_name: named, hostname: box}}
  after: namespace net
network_mode host:
  main: {network_mode: host}
  after: namespace net; can serves await get 127.0.0.1
  varies: hosts|hostname|/etc/hostname|env HOSTNAME|interface|sysctl
dns:
  main: {dns_search: [example.test, other.test], dns_opt: ["timeout:3", "ndots:2"], networks: {default: {aliases: [short.example.test]}}}
  inside: fact resolv.conf grep '^search\|^options' /etc/resolv.conf; reaches main short
dns without a network:
  main: {dns: 172.31.0.53, network_mode: none}
  inside: fact resolv.conf grep ^nameserver /etc/resolv.conf
ports:
  main:
    expose: ["70", 71/udp]
    ports: ["8080:80", "127.0.0.2:8081:80", "8082-8083:79-80", {target: 80, published: 8084, mode: host, protocol: tcp},
            {target: 80, published: "8085", host_ip: 127.0.0.1, mode: ingress}, {target: 80, published: 8086, protocol: udp}, "8090-8095:80", "81"]
  after: |
    for to in 127.0.0.1:{8080,8083,8084,8085,8090} 127.0.0.2:8081; do can "reaches $to" await get $to; done
    for to in 127.0.0.1:{8081,8082,8086} 127.0.0.2:8085; do can "reaches $to" get $to; done
    inside main httpd -p 81 -h /data >&2
    can "reaches the random port" await get "127.0.0.1:$(compose port main 81 | sed -n '1s/.*://p')"
    fact udp compose port --protocol udp main 80
    fact exposed inspect main '.Config.ExposedPorts | keys'
network options:
  main: {ports: ["8080:80", "127.0.0.3:8081:80"]}
  networks:
    default:
      driver_opts:
        com.docker.network.driver.mtu: 1300
        com.docker.network.container_iface_prefix: net
        com.docker.network.bridge.host_binding_ipv4: 127.0.0.2
        com.docker.network.bridge.name: br-case
        com.docker.network.bridge.enable_icc: "true"
        com.docker.network.bridge.enable_ip_masquerade: "true"
  after: |
    for to in 127.0.0.2:8080 127.0.0.3:8081; do can "reaches $to" await get $to; done
    can "reaches 127.0.0.1:8080" get 127.0.0.1:8080
    can "the host has the bridge" ip link show br-case
network options changed:
  networks: {default: {driver_opts: {com.docker.network.driver.mtu: "${MTU:-1300}"}}}
  after: MTU=1200 compose up --wait --force-recreate >&2; can "new MTU" await inside main grep 1200 /sys/class/net/eth0/mtu; compose down >&2
  varies: events
network options external:
  before: engine network create --opt com.docker.network.driver.mtu=1280 small >&2
  networks: {default: {name: small, external: true}}
  finally: engine network rm small >&2
endpoint_mode:
  each: [vip, dnsrr]
  services: {peer: {deploy: {mode: replicated, replicas: 2, endpoint_mode: VALUE}}}
  inside: |
    count() { nslookup -type=a "$1." | grep -c ^Name; }
    both() { [ "$(count peer)" = 2 ] || [ "$(count tasks.peer)" = 2 ]; }
    await both; fact "addresses of peer" count peer
port 53:
  main: {ports: ["53:80", "53:53/udp"]}
  services: {peer: {}}
  inside: reaches peer
  after: can published await get 127.0.0.1:53
multicast:
  services:
    peer: {sysctls: &responds {net.ipv4.icmp_echo_ignore_broadcasts: 0}, networks: {default: {ipv4_address: 172.30.5.9}}}
    outsider: {sysctls: *responds, networks: [other]}
  networks: {default: {ipam: {config: [{subnet: 172.30.5.0/24, ip_range: 172.30.5.64/26}]}}, other: {}}
  inside: |
    for group in 224.0.0.1 172.30.5.255 255.255.255.255; do can "peer receives $group" await sh -c "ping -c 1 -W 1 $group | grep 'from 172.30.5.9'"; done
    can "peer receives fragments" await ping -c 1 -W 1 -s 4000 224.0.0.1
  after: fact "pings in another network" inside outsider awk '/^Icmp. [0-9]/ {print $2}' /proc/net/snmp
  varies: hosts (ID|PROJECT)
macvlan:
  each: [bridge, private, vepa]
  main: {ports: ["8080:80"], networks: {default: {ipv4_address: 172.30.6.9, mac_address: "02:00:00:00:06:09"}}}
  services: {peer: {container_name: named, networks: {default: {ipv4_address: 172.30.6.10}}}}
  networks:
    default: {driver: macvlan, driver_opts: {parent: lan, macvlan_mode: VALUE}, ipam: {config: [{subnet: 172.30.6.0/24, gateway: 172.30.6.1}]}}
  inside: |
    fact address address eth0; fact mac cat /sys/class/net/eth0/address; fact routes sh -c 'ip route | grep eth0'
    resolve() { nslookup -type=a "$1." | awk '/^Name/ {getline; print $2}' | grep .; }
    for host in peer named; do await resolve $host; fact "address of $host" resolve $host; done
    if [ VALUE = bridge ]; then reaches peer; else can "ping peer" ping -c 1 -W 1 peer; fi
  after: can "the LAN reaches it" await get 172.30.6.9; can published get 127.0.0.1:8080
macvlan through the Engine API:
  before: |
    post() { curl -fsS --noproxy '*' --unix-socket "$SOCKET" -H 'Content-Type: application/json' -d "${2-}" "http://engine$1" >&2; }
    post /networks/create '{"Name": "lan", "Driver": "macvlan", "Options": {"parent": "lan"}, "IPAM": {"Config": [{"Subnet": "172.30.6.0/24", "Gateway": "172.30.6.1", "IPRange": "172.30.6.64/32"}]}}'
    post '/containers/create?name=alone' '{"Image": "probe", "HostConfig": {"NetworkMode": "lan"}}'; post /containers/alone/start
  up: false
  inside: false
  after: can "the LAN reaches it" await get 172.30.6.64; fact address jq -r .NetworkSettings.Networks.lan.IPAddress <(api /containers/alone/json)
  finally: |
    curl -fsS --noproxy '*' --unix-socket "$SOCKET" -X DELETE 'http://engine/containers/alone?force=1'
    can "network is removed" await engine network rm lan
macvlan external:
  before: |
    engine network create -d macvlan -o parent=lan --subnet 172.30.6.0/24 --gateway 172.30.6.1 --ip-range 172.30.6.64/32 lan >&2
  main: {networks: [a, default]}
  services: {peer: {}}
  networks: {a: {name: lan, external: true}}
  inside: reaches peer
  after: can "the LAN reaches it" await get 172.30.6.64; fact driver jq -r '.Driver, .Options.parent' <(api /networks/lan)
  finally: can "network is kept" engine network rm lan
ipv6:
  main: {ports: ["8080:80"], networks: {default: {ipv6_address: "fd00:30::9"}}}
  services:
    peer: {networks: {default: {ipv6_address: "fd00:30::7"}}}
    automatic: {}
    outsider: {networks: {other: {ipv6_address: "fd00:31::7"}}}
  networks:
    default: {enable_ipv6: true, ipam: {config: [{subnet: "fd00:30::/64", gateway: "fd00:30::fe", ip_range: "fd00:30:0:0:1::/80"}]}}
    other: {enable_ipv6: true, internal: true, ipam: {config: [{subnet: 172.30.16.0/24}, {subnet: "fd00:31::/120"}]}}
  inside: |
    fact address sh -c "ip -o -6 address show eth0 scope global | awk '{print \$4}'"
    fact gateway sh -c "ip -6 route | awk '/^default/ {print \$3}'"
    reaches "[fd00:30::7]"
    by_aaaa() { get "[$(nslookup -type=aaaa "$1." | awk '/^Name/ {getline; print $2}')]"; }
    for service in peer automatic; do can "AAAA of $service" await by_aaaa $service; done
    can "reverse lookup" await sh -c 'nslookup fd00:30::7 | grep peer'
    can "reaches another network" ping -c 1 -W 1 fd00:31::7
  after: |
    can "published on loopback" await get "[::1]:8080"
    can "published on the gateway" await get "[fd00:30::fe]:8080"
    can "address in ip_range" inside automatic sh -c 'ip -6 address | grep "fd00:30::1:\|fd00:30:0:0:1:"'
    fact inspect inspect main '.NetworkSettings.Networks[] | [.GlobalIPv6Address, .GlobalIPv6PrefixLen, .IPv6Gateway, .IPAMConfig]'
    network() { api "/networks/${PROJECT}_default" | jq -cS '[.EnableIPv6, (.IPAM.Config[] | select(.Subnet | contains(":")))]'; }
    fact network network
