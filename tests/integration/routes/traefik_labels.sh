#!/bin/bash
# Traefik's labels mean what they mean in Traefik: a real Traefik 3 reads the same containers through docker.sock, and both proxies
# get the requests of traefik/cases. The status, redirect, response headers, and the path and headers at the backend must be equal.
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/routes.sh"
traefik=$("$test_root/tests/lib/conda_install" --path traefik)
[ -x "$traefik" ] || { echo "SKIP: needs tests/lib/conda_install traefik, which needs micromamba"; exit 77; }
compare() { python3 "$test_root/tests/integration/routes/traefik/compare.py" "$@"; }
ORLOP_HTTP=7380 orlop dev --detach --docker-api || fail "dev --docker-api"
import nginx busybox
orlop route set --node "$(orlop node ls -q)" || fail "route set"

echo 'services: {base: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL}}' >base.yaml
expect_code 0 orlop -p base -f base.yaml up
expect_code 0 orlop -p base commit --change "EXPOSE 3000 4000" base exposes-3000
certificate backend backend.test
cat backend.crt backend.key >backend.pem
compare compose >compose.yaml || fail "invalid cases"
expect_code 0 orlop up
up=$out
has_certificates() { orlop route ls >routes && grep -q self-signed routes && ! grep -q " none \|no proxy" routes; }
wait_until 60 has_certificates || fail "$(cat routes)"
mapfile -t hosts < <(awk -F '[/ ]' '/ self-signed / {sub(/\*/, "any", $3); print $3}' routes)
wait_until 60 compare handshake "${hosts[@]}" || fail "the proxy lacks a certificate"

# The comparison cannot be repeated, because of the rate limit. nginx opens port 83 last.
all_listen() {
    local address
    for address in $addresses; do nc -z "$address" 83 || nc -z "$address" 3000 || return; done
}
addresses=$(curl -sS --unix-socket "$ORLOP_RUN_DIR/docker.sock" http://docker/containers/json |
    jq -er '.[] | select(.Labels["traefik.enable"]) | .NetworkSettings.Networks[].IPAddress') || fail "no addresses"
wait_until 60 all_listen || fail "a container does not listen"

names "$(orlop exec host hostname -i)" host # the server for forward authentication
"$traefik" --global.checknewversion=false --log.nocolor --global.sendanonymoususage=false \
    --providers.docker.endpoint="unix://$ORLOP_RUN_DIR/docker.sock" --serverstransport.insecureskipverify \
    --entrypoints.web.address=127.0.0.1:8080 --entrypoints.websecure.address=127.0.0.1:8443 --entrypoints.websecure.http.tls >traefik.log 2>&1 &
helpers+=($!)
wait_until 60 curl -sf --connect-to ::127.0.0.1:8080 http://host.test || fail "Traefik: $(cat traefik.log)"
wait_until 60 curl -sfk --connect-to ::127.0.0.1:8443 https://host.test || fail "Traefik: $(cat traefik.log)"
compare check || fail "the proxies differ; Traefik's log: $(cat traefik.log)"

expect_match "a closed route" "digest.test/admin.*digestauth" "$up"
expect_match "a remedy" "from-file.test.*sso@file.*x-orlop.route" "$up"

echo "== a typo does not take served routes offline"
sed -i 's/Host(`host.test`)"/Host(host.test"/' compose.yaml
for option in --dry-run --detach; do
    ! out=$(orlop up "$option" 2>&1) || fail "up $option accepts it"
    expect_match "the warning" "compose.yaml:[0-9]+:[0-9]+: .*no route: the rule of router host" "$out"
    expect_match "the error" "service host: .*would lose their routes" "$out"
done
expect "the route" 200 "$(status_of --connect-to ::127.0.0.1: http://host.test)"

echo "== the HTTP API also reads the image's EXPOSE"
file='services: {web: {image: exposes-3000, stop_signal: SIGKILL, labels: ["traefik.http.routers.api.rule=Host(\"api.test\")"]}}'
expect_code 0 curl -sS --fail-with-body -H "Authorization: Bearer $(orlop token create --api --role admin 2>/dev/null)" \
    http://127.0.0.1:7380/api/v1/deploy -d "$(jq -n --arg file "$file" '{name: "api", files: {"compose.yaml": $file}}')"
expect_match "its port" "api.test +api +web +3000 " "$(orlop route ls)"
