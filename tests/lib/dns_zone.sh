# Sourced after cluster.sh and routes.sh by tests of the DNS challenge. dns_start serves the zone shop.test on machine 4, which
# accepts updates with the TSIG key "lego", whose secret is $tsig.
# shellcheck shell=bash disable=SC2154 # holder_of is set by cluster.sh
for tool in lego /usr/sbin/knotd; do
    command -v "$tool" >/dev/null || { echo "SKIP: needs $tool"; exit 77; }
done
names 192.0.2.4 ns.shop.test

zone() { /usr/sbin/knotc -c knot.conf zone-read shop.test; }
dns_start() {
    tsig=$(openssl rand -base64 32)
    cat >shop.test.zone <<'ZONE'
@ 1 SOA ns admin 1 60 60 60 1
@ 1 NS ns
@ 1 A 192.0.2.2
ns 1 A 192.0.2.4
ZONE
    cat >knot.conf <<CONF
server:
  listen: 192.0.2.4@53
  rundir: $PWD
database:
  storage: $PWD
key:
  - id: lego
    algorithm: hmac-sha256
    secret: $tsig
acl:
  - id: update
    key: lego
    action: update
zone:
  - domain: shop.test
    storage: $PWD
    acl: update
CONF
    machine_on 4 # Knot changes a sysctl of its network namespace
    nsenter --target "${holder_of[4]}" --net /usr/sbin/knotd -c knot.conf >knot.log 2>&1 &
    helpers+=($!)
    wait_until 30 zone || fail "knotd: $(cat knot.log)"
}
