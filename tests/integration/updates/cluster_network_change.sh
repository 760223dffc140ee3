#!/bin/bash
# Updates that move a service to another network: its published port and its route keep working, also if the update fails,
# and after the revert or a rollback all containers share one network again.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
. "$test_root/tests/lib/routes.sh"
names 192.0.2.1 shop.test
cluster_new 2 1
certificate shop shop.test
cat shop.crt shop.key >shop.pem
ask() { on 1 orlop "$@"; }
ask image import "$images/busybox.tar" busybox >/dev/null || fail "import"
ask route set --node m1 || fail "route set"

# release WORD DEFAULT-NETWORK [NETWORKS-OF-WEB]: "bad" exits, and "slow" starts to listen once it has the file /go.
release() {
    cat >compose.yaml <<YAML
name: shop
x-box: &box {image: busybox, stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}}
services:
  db: {<<: *box, command: [httpd, -f, -h, /etc]}
  independent: {image: busybox, stop_signal: SIGKILL, command: [httpd, -f, -h, /etc]}
  web:
    <<: *box
    depends_on: [db]
    command: [sh, -c, "[ $1 != bad ] || exit 1; until [ $1 != slow -o -e /go ]; do sleep 0.1; done; echo $1 >/index.html; exec httpd -f -h /"]
    ports: ["8080:80"]
    networks: ${3-[default]}
    x-orlop: {route: {host: shop.test, port: 80, certificate: pem, key: pem}${canary:+, canary: $canary}}
networks: {default: $2, added: {}}
secrets: {pem: {file: shop.pem}}
YAML
}
responses() { curl -sk -m 10 'http://192.0.2.[1-2]:8080' https://shop.test | xargs; }
serves() { [ "$(responses)" = "$1 $1 $1" ]; }
await_serves() { wait_until 60 serves "$1" || fail "expected $1 three times, got '$(responses)': $(ask why)"; }
subnet() { echo "{ipam: {config: [{subnet: 172.30.$1.0/24}]}}"; }
reaches_others() {
    wait_until 60 ask exec -T web timeout 5 wget -qO- db/passwd independent/passwd || fail "web is cut off: $(ask why)"
}

# fails_and_rolls_back DEFAULT-NETWORK [NETWORKS-OF-WEB]: a release that replaces the default network is reverted automatically.
fails_and_rolls_back() {
    local before
    before=$(ask ps -q web)
    release bad "$@"
    expect_code 6 ask up
    if [ $# = 1 ]; then
        expect_match "the downtime" "network default is replaced" "$out"
        expect_match "the result" "back to revision.*shop-web-1" "$out"
        expect_output 0 "web failed" ask app history
    else
        await_serves good
        expect_code 0 ask app rollback
    fi
    await_serves good
    reaches_others
    expect "the container that kept serving" "$before" "$(ask ps -q web)"
}
release good '{}'
expect_code 0 ask up
await_serves good
echo "== IPv6 is enabled"
fails_and_rolls_back '{enable_ipv6: true}'
reports_revert() { [[ $(ask status) == *"was rolled back"* ]]; }
wait_until 60 reports_revert || fail "status does not report the revert: $(ask status)"
release good '{}'
expect_code 0 ask up
wait_until 60 eval '! reports_revert' || fail "status still reports the revert"
echo "== a network is added"
fails_and_rolls_back '{}' '{added: {priority: 1}, default: {}}'

echo "== a subnet changes"
release good "$(subnet 1)"
expect_code 0 ask up
fails_and_rolls_back "$(subnet 2)"
release good '{enable_ipv6: true, ipam: {config: [{subnet: 172.30.1.0/24}]}}'
expect_code 1 ask up
expect_match "the same subnet with other settings" "run .orlop down." "$out"

echo "== web reaches db during a canary stage, and after its abort"
canary='{duration: 1h}' release canary "$(subnet 3)"
expect_output 0 "the canary gets all requests" ask up --dry-run
expect_output 0 "the canary gets all requests" ask up -d
await_serves canary
reaches_others
expect_output 0 "serving all requests" ask canary ls
expect_code 0 ask canary abort
await_serves good
reaches_others

echo "== the old container serves until the new one listens"
old=$(ask ps -q web)
release slow '{}'
expect_code 0 ask up -d
new_container() { ask ps -q --status running web | grep -v "$old"; }
wait_until 60 new_container || fail "no new container: $(ask why)"
await_serves good
expect_code 0 ask exec -T "$(new_container)" touch /go
expect_code 0 ask up
await_serves slow
reaches_others
