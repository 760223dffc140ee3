#!/bin/bash
# Machines that have IPv6 addresses alone: they join, schedule, and their containers are on one network, as with IPv4.
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_family=6
machine_on 1
machine_boot 1
on 1 orlop init >"$test_dir/out" || fail "orlop init"
expect_match "the command for others" "orlop join $(address 1) --token" "$(cat "$test_dir/out")"
machine_on 2
machine_on 3
# It would speak by an address that privacy makes anew each day.
on 3 sh -ec "cd /proc/sys/net/ipv6/conf/eth0; echo 0 >accept_dad; echo 2 >use_tempaddr
    ip address delete $(address 3)/64 dev eth0
    ip address add $(address 3)/64 dev eth0 nodad mngtmpaddr valid_lft 90000 preferred_lft 80000" || fail "no lasting address"
speaks_otherwise() { on 3 ip -6 route get "$(address 1)" | grep "src 2001:" | grep -vq "src $(address 3) "; }
wait_until 10 speaks_otherwise || fail "no temporary address: $(on 3 ip -6 address)"
machine_join 2 scheduler
echo "$(address 1) only6.test" >"$test_dir/hosts"
on 3 mount --bind "$test_dir/hosts" /etc/hosts || fail "no hosts file"
expect_code 0 on 3 orlop join only6.test --token "$(on 1 orlop token create --role scheduler 2>/dev/null)"
# A context also stores the schedulers' addresses. With wrong ports in those, only the host name works.
printf '%s both.test\n' 127.0.0.9 "$(address 1)" >>"$test_dir/hosts"
for name in only6 both; do
    client=(on 3 env ORLOP_CONFIG_DIR="$test_dir/$name" orlop)
    expect_code 0 "${client[@]}" context create c --host $name.test --token "$(on 1 orlop token create --role admin 2>/dev/null)"
    LC_ALL=C sed -i 's/]:7670/]:1111/g' "$(find "$test_dir/$name" -name members)" || fail "cannot edit the context"
    expect_code 0 "${client[@]}" --context c node ls
done
on 3 umount /etc/hosts
wait_until 30 cluster_is 3 3 || fail "they do not come together: $(on 1 orlop node ls 2>&1)"


cd "$test_dir" || exit 1
on 1 orlop image import "$images/busybox.tar" busybox >/dev/null || fail import
cat >compose.yaml <<'YAML'
name: a
services:
  web:
    image: busybox
    init: true
    command: ["nc", "-ll", "-p", "80", "-e", "hostname"]
    ports: ["8080:80"]
    deploy: {replicas: 3, placement: {max_replicas_per_node: 1}}
YAML
on 1 orlop up --wait >out 2>&1 || fail "up: $(cat out)"
expect_match "the address that others know" " local $(address 3) " "$(on 3 ip -d link show olx0)"

# ask HOST PORT: until everybody has answered. They are chosen at random.
ask='for _ in $(seq 200); do
    all=$(printf "%s\n" $all $(busybox nc -w 3 "$0" "$1" </dev/null) | sort -u)
    [ "$(echo "$all" | wc -l)" != 3 ] || break
done
echo "$all"'
all=$(for i in 1 2 3; do on 1 orlop exec -T "a-web-$i" hostname; done | sort)
for i in 1 2 3; do
    expect "who answers container $i" "$all" "$(on 1 orlop exec -T "a-web-$i" sh -c "$ask" web 80)"
    expect "who answers a client of machine $i" "$all" "$(sh -c "$ask" "$(address $i)" 8080)"
done
