#!/bin/bash
# From a push to production, with a Gitea that verifies certificates: the webhook arrives, a worker builds without root, staging
# serves, the status appears, and the release is promoted while that worker is down. Then the same with a CI that pushes late:
# by two minutes with ORLOP_FULL. m1 is the scheduler and has the proxy, m2 runs both apps, and m3 builds.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/gitea.sh
. "$test_root/tests/lib/gitea.sh"
# shellcheck source=tests/lib/registry.sh
. "$test_root/tests/lib/registry.sh"
# shellcheck source=tests/lib/routes.sh
. "$test_root/tests/lib/routes.sh"
command -v buildah >/dev/null || { echo "SKIP: needs buildah"; exit 77; }
registry_address=0.0.0.0 registry=$(address 254):5000
export ORLOP_REGISTRIES=$test_dir/registries.json
echo "{\"insecure-registries\": [\"$registry\"]}" >"$ORLOP_REGISTRIES"
names 192.0.2.254 acme.test
names 192.0.2.1 hooks.test
cluster_new 3 1
acme_start 7776000
registry_start registry 5000
registry_put registry 5000 "oci-archive:$images/busybox.tar" busybox:1
SSL_CERT_FILE=$test_dir/acme-ca.crt gitea_start "$(address 254)"
helpers+=("$gitea_pid" "$(<"$test_dir/registry/pid")")

ask() { on 1 orlop "$@" </dev/null; }
add() { ask source add "$1" "$url" --token "$test_dir/token" --every 1h "${@:2}"; }
page() { curl -sS -m 60 -H "Host: $1.test" "http://$(address 1)/"; }
digest() { ask inspect "$1-web-1" --format '{{.Image}}'; }
status() { gitea_api GET "repos/team/shop/commits/$commit/status" | jq -r '.statuses[]? | .context + " " + .status'; }
state() { ask source ls --format json | jq -r '.[] | select(.app == "staging") | .state'; }
release() { echo "$1" >index.html && push "release $1"; }
# promote VERSION: no request to production fails meanwhile
promote() {
    local responses=$test_dir/responses-$1
    while [ ! -e "$responses.stop" ] && [ -d "$test_dir" ]; do page shop; nap 0.05; done >"$responses" 2>&1 &
    local client=$!
    expect_output 0 "commit ${commit:0:7} serves" ask promote staging shop
    wait_until 60 grep -qx "$1" "$responses" || fail "production does not serve release $1"
    touch "$responses.stop" && wait "$client"
    expect_empty "failed requests" awk '!/^[0-9]$/' "$responses"
    eventually "^$(digest staging)\$" digest shop
}

expect_code 0 ask route set --node m1 --acme "$acme" --acme-root acme.crt --webhook-host hooks.test
expect_code 0 ask node label m3 orlop.builder=true
repository shop
printf 'FROM %s/busybox:1\nCOPY index.html /www/\nRUN cat /proc/self/uid_map >/www/map\nEXPOSE 80\nCMD ["httpd", "-f", "-h", "/www"]\n' "$registry" >Dockerfile
cat >compose.yaml <<YAML
services:
  web:
    image: $registry/shop:main
    build: .
    stop_signal: SIGKILL
    deploy: {placement: {constraints: [node.hostname == m2]}, update_config: {monitor: 1ms}}
    healthcheck: {test: [CMD, wget, -qO-, "http://127.0.0.1/"], interval: 1h, start_period: 1h, start_interval: 100ms}
    x-orlop: {route: "http://\${COMPOSE_PROJECT_NAME}.test"}
YAML
release 1
reports=(--status gitea --status-token "$test_dir/token")
expect_output 0 "building on m3" add staging --build "${reports[@]}"
expect_code 0 ask source sync staging --wait
expect_code 0 add shop --promote-only
expect_code 0 ask promote staging shop
eventually '^1$' page shop
expect_code 0 ask source webhook staging
gitea_webhook shop https://hooks.test/hooks/staging "$(awk '/^Secret:/ {print $2}' <<<"$out")"
eventually '^401$' curl -s --cacert "$test_dir/acme-ca.crt" -o /dev/null -w '%{http_code}' -d '{}' https://hooks.test/hooks/staging

echo "== a push is built without root, and promoted while the builder is down"
release 2
eventually '^orlop/staging success$' status
eventually '^2$' page staging
expect_output 0 '^ *0 +1543503872 ' ask -p staging exec -T web cat /www/map
machine_kill 3
eventually '^m3 +down' ask node ls
promote 2

echo "== CI pushes its image late"
expect_code 0 add staging --replace --wait-for-images 30m --every 5s "${reports[@]}"
release 3
eventually '^waiting$' state
eventually '^orlop/staging pending$' status
[ -z "${ORLOP_FULL-}" ] || nap 120
expect "staging meanwhile" "waiting 2" "$(state) $(page staging)"
expect_code 0 ask build -t "$registry/ci:1" --label "org.opencontainers.image.revision=$commit" .
expect_code 0 ask push "$registry/ci:1"
expect_code 0 ask image rm "$registry/ci:1"
expect_code 0 skopeo copy -q --insecure-policy --src-tls-verify=false --dest-tls-verify=false docker://127.0.0.1:5000/{ci:1,shop:main}
eventually '^orlop/staging success$' status
promote 3
