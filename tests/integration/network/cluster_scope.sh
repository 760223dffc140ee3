#!/bin/bash
# A node has only the networks that it needs, and gets each in time: for a container, a published port or the ingress proxy.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 3 1
cd "$test_dir" || exit 1
o() { on 1 orlop "$@" </dev/null; }
expect_code 0 o image import "$images/busybox.tar" busybox
expect_code 0 o route set --node m1

# deploy APP NODE VERSION [KEY-OF-WEB [FURTHER-SERVICE]]
deploy() {
    cat >"$1.yaml" <<YAML
name: $1
x-common: &common {image: busybox, stop_signal: SIGKILL}
services:
  web:
    <<: *common
    command: [sh, -c, "echo $1-$3 >/tmp/index.html && exec httpd -f -h /tmp"]
    deploy: {placement: {constraints: [node.hostname == $2]}, update_config: {monitor: 1ms}}
    x-orlop: {route: "http://$1.test"}
    ${4-}
  ${5-}
YAML
    expect_code 0 o -f "$1.yaml" up --wait --remove-orphans
}
networks_on() { on "$1" ip -o link | grep -c ' olg'; }
updates_of() { grep -c 'ev=wanted.stored' "$test_dir/$1/run/logs/agent.log"; }

deploy shop m2 1
deploy other m3 1

case_an_update_reaches_only_the_nodes_of_the_app_and_the_proxy() {
    local before
    expect "networks on each node" "2 1 1" "$(networks_on 1) $(networks_on 2) $(networks_on 3)"
    before=$(updates_of 3)
    deploy shop m2 2
    eventually shop-2 curl -s -m 2 -H "Host: shop.test" "$(address 1)"
    expect "updates that m3 has received" "$before" "$(updates_of 3)"
}

case_an_unknown_network_is_unreachable() {
    local ip
    ip=$(o -p shop exec -T web hostname -i)
    expect_output 1 "Connection refused" o -p other exec -T web nc -w 5 "$ip" 80
}

case_a_first_container_finds_its_network_which_leaves_with_it() {
    deploy shop m2 2 "" 'client: {<<: *common, depends_on: [web], deploy: {placement: {constraints: [node.hostname == m3]}},
    restart: "no", command: [sh, -c, "wget -qO /tmp/first http://web; touch /tmp/finished; exec sleep 1d"]}'
    eventually finished o -p shop exec -T client ls /tmp
    expect "its first request" shop-2 "$(o -p shop exec -T client cat /tmp/first)"
    deploy shop m2 2
    eventually '^1$' networks_on 3
}

case_every_node_serves_a_published_port() {
    deploy shop m2 3 'ports: ["8080:80"]'
    eventually shop-3 curl -s -m 2 "$(address 3):8080"
    deploy shop m2 4
    eventually '^1$' networks_on 3
}

case_a_new_proxy_serves_all_routes() {
    deploy shop m2 5
    expect_code 0 o route set --node m1 --node m3
    eventually shop-5 curl -s -m 2 -H "Host: shop.test" "$(address 3)"
}

run_cases "$@"
