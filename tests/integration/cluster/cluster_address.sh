#!/bin/bash
# A cluster that was made with a mistyped address: `init` says so, who joins is told which address it cannot reach, and all
# is well once `init` was told the right one. Before that a machine comes with a token for people. The last one joins by
# a name that has an address of IPv6, too, and hears that it has neighbours where the cluster has its networks. What
# addresses it gets later the others hear, whose tenants may not ask its programs.
. "$(dirname "$0")/../../lib/cluster.sh"
for m in 1 2; do machine_on "$m"; done
machine_boot 1
expect_code 0 on 1 orlop init --address "$(address 77)"
expect_match "a mistyped address" "$(address 77) is not a local address" "$out"
token=$(on 1 orlop token create --role viewer 2>/dev/null) || fail "token create"
expect_code 1 on 2 orlop join "$(address 1)" --token "$token"
expect_match "a token for users" "for users \\(role viewer\\)" "$out"
token=$(on 1 orlop token create --role scheduler 2>/dev/null) || fail "token create"
expect_code 1 on 2 orlop join "$(address 1)" --token "$token"
expect_match "what it cannot reach" "reach the schedulers: $(address 77):7670" "$out"
expect_code 0 on 1 orlop init --address "$(address 1)"
expect_match "the command with the right address" "orlop join $(address 1) --token" "$out"
token=$(on 1 orlop token create --role scheduler 2>/dev/null) || fail "token create"
expect_code 0 on 2 orlop join "$(address 1)" --again --token "$token"
wait_until 30 cluster_is 2 1 || fail "they do not come together: $(on 1 orlop node ls 2>&1)"

machine_on 3
printf '%s sched.test\n' "$(address 1)" 2001:db8::1 >"$test_dir/hosts"
on 3 mount --bind "$test_dir/hosts" /etc/hosts || fail "names of machine 3"
on 3 ip address add 2001:db8::3/64 dev eth0 nodad || fail "IPv6"
on 3 ip address add 10.84.1.5/24 dev eth0 || fail "an address where the cluster has its own"
expect_match "the name's first address" "^2001:db8::1 " "$(on 3 getent ahosts sched.test | head -n 1)"
token=$(on 1 orlop token create --role node 2>/dev/null) || fail "token create"
expect_code 0 on 3 orlop join sched.test --token "$token"
met="reaches 10.84.1.0/24 via eth0, which overlaps the cluster's network pool \\(10.80.0.0/12\\)"
expect_match "who is met there" "this machine $met" "$out"
wait_until 30 cluster_is 3 1 || fail "machine 3 does not come: $(on 1 orlop node ls 2>&1)"
expect_match "the same from elsewhere" "$met" "$(on 1 orlop node inspect m3)"
on 3 umount /etc/hosts

knows() { on 1 nft list set inet orlop machines | grep -qw "$1"; }
told() { knows "$(address 3)" && knows 10.84.1.5; }
gone() { ! knows 198.51.100.7; }
wait_until 30 told || fail "m1 does not know the addresses of m3"
machine_cut 3
wait_until 60 cluster_is 2 1 || fail "m3 is not down"
told || fail "m1 forgets the addresses of m3 while it is down"
machine_heal 3
wait_until 60 cluster_is 3 1 || fail "m3 does not come back"
on 3 ip address add 198.51.100.7/32 dev eth0 || fail "one more address"
wait_until 30 knows 198.51.100.7 || fail "m1 does not hear of one more address"
on 3 ip address delete 198.51.100.7/32 dev eth0
wait_until 30 gone || fail "m1 does not hear that it has gone"
