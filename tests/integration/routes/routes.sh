#!/bin/bash
# Routes on one node: what reaches a container and what does not, given certificates, Traefik's labels, tenants, and a proxy that
# outlives its agent. cluster_routes.sh has ACME and the load.
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/routes.sh"
names 127.0.0.1 shop.test plain.test grpc.test socket.test new.test label.test guarded.test a.acme.test slow.test
names ::1 six.test
export ORLOP_HTTP=7380
certificate shop shop.test
certificate grpc grpc.test
site_conf web >web.conf
site_conf api 8080 >api.conf
cat >echo.sh <<'EOF'
while read -r line && [ "$line" != "$(printf '\r')" ]; do :; done
printf 'HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n'
exec cat
EOF
cat >compose.yaml <<'EOF'
name: shop
services:
  web:
    image: nginx
    restart: always
    configs: [{source: web, target: /etc/nginx/conf.d/default.conf}]
    x-orlop:
      route:
        - {host: Shop.test, certificate: crt, key: key}
        - {host: grpc.test, port: 81, protocol: h2c, certificate: grpc, key: grpc}
        - http://plain.test
        - http://six.test
  api:
    image: nginx
    expose: ["8080"]
    configs: [{source: api, target: /etc/nginx/conf.d/default.conf}]
    x-orlop: {route: [{host: shop.test, path: /api/, certificate: crt, key: key}, "http://plain.test/api"]}
  socket:
    image: busybox
    command: nc -ll -p 80 -e sh /echo.sh
    stop_signal: SIGKILL
    configs: [{source: echo, target: /echo.sh}]
    x-orlop: {route: "http://socket.test"}
configs: {web: {file: web.conf}, api: {file: api.conf}, echo: {file: echo.sh}}
secrets: {crt: {file: shop.crt}, key: {file: shop.key}, grpc: {file: grpc.pem}}
EOF
# What stands between certificate and key would be commands to the proxy.
{ cat grpc.crt; printf '\n\nadd map routes injected.test/ b0:plain\n\n'; cat grpc.key; } >grpc.pem
shop() { curl -s --cacert shop.crt "$@"; }
says() { expect_match "$1" "$2" "$(curl -s --cacert shop.crt "${@:3}")"; }
why_says() { orlop why "${@:2}" | grep -q "$1"; }
is_well() { orlop why --format json "$@" | grep -q '"healthy": *true'; }
node_start
import nginx busybox
node=$(orlop node ls -q)

echo "== without a proxy, and with one that cannot start"
expect_code 0 orlop up
expect_match "up" "web: https://shop.test: no node serves routes: .orlop route set --node NAME" "$out"
! is_well web || fail "why says that all is well"
expect_code 5 orlop route set --node nobody
nc -lk 443 >/dev/null &
helpers+=($!)
wait_until 10 nc -z 127.0.0.1 443 || fail "nc does not listen"
haproxy=$(readlink -f "$(PATH=$PATH:/usr/sbin command -v haproxy)")
mount --bind web.conf "$haproxy"
orlop route set --node "$node" || fail "route set"
wait_until 10 why_says "the proxy on node $node: HAProxy is not installed on the node" web || fail "$(orlop why web)"
expect_code 0 orlop up
expect_match "up" "HAProxy is not installed on the node" "$out"
umount "$haproxy"
wait_until 10 why_says "port 443 is taken by nc" web || fail "$(orlop why web)"
printf '#!/bin/sh\necho "[ALERT] (1) : no Lua" >&2\n' >broken
chmod +x broken
mount --bind broken "$haproxy"
kill "${helpers[-1]}"
wait_until 10 why_says "failed to start: no Lua" web || fail "$(orlop why web)"
umount -l "$haproxy"
wait_until 10 is_well || fail "$(orlop why)"
expect_match "ls" "https://shop.test/api +shop +api +8080 +1 +given +20[-0-9]+ +served" "$(orlop route ls)"
metrics=$(curl -sS -H "Authorization: Bearer $(orlop token create --api --role viewer 2>/dev/null)" http://127.0.0.1:$ORLOP_HTTP/metrics)
ends=$(date -d "$(openssl x509 -in shop.crt -noout -enddate | cut -d = -f 2)" +%s)
expect_match "metrics" "^orlop_route_certificate_end_time_seconds.app=.shop.,service=.api.,host=.shop.test.,path=./api.. $ends$" "$metrics"
expect "routes with a certificate" 3 "$(grep -c '^orlop_route_certificate' <<<"$metrics")"
proxy=$(proxy_pid)
expect "its rights" "65534 0000000000000000 1" "$(awk '/^(Uid|CapPrm|NoNewPrivs):/ {print $2}' "/proc/$proxy/status" | xargs)"
expect_empty "its files" ls -A "/proc/$proxy/root"

echo "== who gets what"
says "host" "^web .* / for=127.0.0.1 real=127.0.0.1 by=https more=shop.test$" https://shop.test
says "path" "^api .* /api " https://shop.test/api
says "below it" "^api .* /api/x\?y=/ " "https://shop.test/api/x?y=/"
says "beside it" "^web " https://shop.test/apiary
says "forged" "for=127.0.0.9 real=127.0.0.9 by=http more=plain.test$" --interface 127.0.0.9 http://plain.test -H "X-Forwarded-For: 192.0.2.9" \
    -H "X-Real-IP: 192.0.2.9" -H "X-Forwarded-Proto: https" -H "Forwarded: for=192.0.2.9" -H "X-Forwarded-Host: other.test"
says "IPv6" "for=::1 " http://six.test
says "case and port" "^web " http://plain.test -H "Host: PLAIN.test:80"
expect "to HTTPS" "308 https://shop.test/api/x?y" "$(curl -s -o /dev/null -w '%{http_code} %{redirect_url}' "http://shop.test/api/x?y")"
expect "no route" 404 "$(status_of http://new.test)"
expect "a longer host" 404 "$(status_of http://plain.test -H "Host: plain.test.test")"
expect "a path in the host" 400 "$(status_of http://plain.test/x -H "Host: plain.test/api")"
for path in /api/../x /api/%2e%2E/x /api/..%2fx; do expect "$path" 400 "$(status_of --path-as-is "http://plain.test$path")"; done
expect "no challenge without ACME" 404 "$(status_of http://new.test/.well-known/acme-challenge/x)"
expect "injected" 404 "$(status_of http://plain.test -H "Host: injected.test")"
out=$(curl -sS --cacert grpc.crt --http2 -D - -H "Content-Type: application/grpc" -H "TE: trailers" -X POST https://grpc.test/a.B/C 2>&1)
expect_match "gRPC" "^HTTP/2.0 application/grpc" "$out"
expect_match "its trailer" "grpc-status: 0" "$out"
head -c 64M /dev/urandom >large
expect "upload" 201 "$(status_of --cacert shop.crt -T large https://shop.test/files/large)"
shop https://shop.test/files/large | cmp - large || fail "the upload is another file"
rm large

echo "== routes change, a certificate too, the agent dies: nothing is dropped"
exec {socket}<>/dev/tcp/127.0.0.1/80
printf 'GET / HTTP/1.1\r\nHost: socket.test\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n' >&$socket
echoes() {
    local line
    echo "$1" >&$socket
    while read -rt 120 -u $socket line; do [ "$line" != "$1" ] || return 0; done
    fail "the WebSocket is closed: $1"
}
read -rt 120 -u $socket line
expect_match "upgrade" "^HTTP/1.1 101" "$line"
echoes first
containers=$(orlop ps -q)
load_start https://shop.test/api
before=$(served_certificate shop.test)
certificate shop shop.test 3
sed -i 's|- http://six.test|- http://new.test|; s|route: \[{host: shop.test, path: /api/, [^}]*}, |route: [|' compose.yaml
expect_code 0 orlop up
expect_match "up" "https://shop.test: its certificate expires 20.*: put a new one into secret crt" "$out"
says "the new route, once up has ended" "^web " http://new.test
says "the path that is gone" "^web " https://shop.test/api
[ "$(served_certificate shop.test)" != "$before" ] || fail "the old certificate is served"
expect "containers" "$containers" "$(orlop ps -q)"
agent=$(holder agent)
kill -STOP "$agent"
says "without an agent" "^web " https://shop.test
kill -KILL "$agent"
sed -i 's|- http://new.test|- http://six.test|' compose.yaml
expect_code 0 orlop up
gone() { [ "$(status_of http://new.test)" = 404 ]; }
wait_until 10 gone || fail "the next agent does not lead the proxy"
load_stop
expect "failed of $requests requests" 0 "$failures"
echoes last
exec {socket}>&-
expect "the proxy" "$proxy" "$(proxy_pid)"
kill -KILL "$proxy"
wait_until 10 shop -f https://shop.test || fail "no proxy follows one that was killed"
! grep -rqF -e "PRIVATE KEY" -e "$(sed -n 2p shop.key)" "$ORLOP_RUN_DIR/logs" "$ORLOP_RUN_DIR/routes" || fail "a key is in a log"

echo "== only who is healthy"
cat >slow.yaml <<'EOF'
name: slow
services:
  slow:
    image: nginx
    healthcheck: {test: [CMD, test, -e, /tmp/well], interval: 200ms, retries: 1, start_period: 1h, start_interval: 200ms}
    x-orlop: {route: "http://slow.test"}
EOF
answers() { [ "$(status_of http://slow.test)" = "$1" ]; }
expect_code 0 orlop -f slow.yaml up -d
wait_until 10 orlop -p slow exec slow true || fail "slow does not run"
wait_until 10 answers 503 || fail "who is not healthy yet is asked"
orlop -p slow exec slow touch /tmp/well
wait_until 10 answers 200 || fail "who is healthy is not asked"
orlop -p slow exec slow rm /tmp/well
wait_until 10 answers 503 || fail "who is healthy no more is asked"
expect_code 0 orlop -p slow down
answers 404 || fail "the route outlives its app"

echo "== claims, labels, tenants"
app() { printf 'name: %s\nservices:\n  one:\n    image: nginx\n    %s\n%s\n' "$1" "$2" "${3-}" >"$1.yaml"; }
app deaf 'x-orlop: {route: "http://slow.test"}'
expect_code 0 orlop -f deaf.yaml up
app deaf 'x-orlop: {route: "http://slow.test"}' '    expose: ["81"]'
expect_code 0 orlop -f deaf.yaml up -d
wait_until 30 why_says "nothing listens on .*81.*it listens on 80" -p deaf || fail "an update to a wrong port: $(orlop -p deaf why)"
answers 200 || fail "an update to a wrong port has taken the site down"
expect_code 0 orlop -p deaf down
expect_code 0 orlop -f deaf.yaml up -d
is_called_deaf() { orlop route ls | grep -q "^http://slow.test .*nothing listens on 81 in deaf-one-1"; }
wait_until 30 is_called_deaf || fail "a wrong port from the start: $(orlop route ls)"
expect_code 0 orlop -p deaf down
app other 'x-orlop: {route: "plain.test/api/"}'
expect_code 1 orlop -f other.yaml up
expect_match "claim" "the route plain.test/api is that of app shop" "$out"
app other 'x-orlop: {route: {host: new.test, certificate: c, key: k}}' 'secrets: {c: {file: shop.crt}, k: {file: shop.key}}'
expect_code 3 orlop -f other.yaml up
expect_match "another's certificate" "secret c: the certificate is not for new.test" "$out"
cat >labels.yaml <<'EOF'
name: labels
services:
  open:
    image: nginx
    labels: ["traefik.http.routers.a.rule=Host(`label.test`)"]
  guarded:
    image: nginx
    labels:
      traefik.http.routers.all.rule: Host(`guarded.test`)
      traefik.http.routers.admin.rule: Host(`guarded.test`) && PathPrefix(`/admin`)
      traefik.http.routers.admin.middlewares: auth
EOF
expect_code 0 orlop -f labels.yaml up
expect_match "up" "guarded.test/admin: .*middleware auth is not defined" "$out"
expect "labels" "200 503" "$(status_of http://label.test) $(status_of http://guarded.test/admin)"
reports_closed() { orlop status | grep -q "guarded.test/admin: closed"; }
wait_until 10 reports_closed || fail "$(orlop status)"
! is_well -p labels guarded || fail "why says that all is well"

orlop tenant create acme --isolation container --host '*.acme.test' >/dev/null 2>&1 || fail "tenant create"
app mine 'x-orlop: {route: "http://plain.test/mine"}'
expect_code 7 orlop --tenant acme -f mine.yaml up
expect_match "another's host" "tenant acme must not have the host plain.test" "$out"
app mine 'x-orlop: {route: "http://a.acme.test"}'
expect_code 0 orlop --tenant acme -f mine.yaml up
expect "its own" 200 "$(status_of http://a.acme.test)"
expect "what it sees" http://a.acme.test "$(orlop --tenant acme route ls -q)"
gateway=$(orlop --tenant acme -p mine exec one ip route | awk '/^default/ {print $3}')
expect_code 1 orlop --tenant acme -p mine exec one wget -qO- --header "Host: plain.test" "http://$gateway"
expect_match "from its container to the proxy" "refused" "$out"
orlop tenant update acme --host none >/dev/null || fail "tenant update"
taken_back() { [ "$(status_of http://a.acme.test)" = 404 ]; }
wait_until 10 taken_back || fail "a host that was taken back is served"
expect_match "why" "may no longer use that host name" "$(orlop --tenant acme -p mine why)"

echo "== other ports, a new start, no proxy"
prlimit --pid "$(holder agent)" --nofile=1024 || fail "prlimit" # the next proxy has room for less than 512
orlop route set --http-port 8000 --https-port 8443 || fail "route set"
wait_until 10 shop -f https://shop.test:8443 || fail "nothing on the new port: $(orlop why)"
expect "to HTTPS" https://shop.test:8443/ "$(curl -s -o /dev/null -w '%{redirect_url}' http://shop.test:8000)"
python3 - <<'EOF' || fail "one address takes all connections of the proxy"
import contextlib, socket, subprocess
crowd = []
for n, port in enumerate((8443, 8000) * 300, 1):
    with contextlib.suppress(ConnectionResetError):  # a refusal may come before connect returns
        crowd.append(socket.create_connection(("127.0.0.1", port), 120, ("127.0.0.2", 0)))
        assert n < 600 or not crowd[-1].recv(99), "the last one was let in"
subprocess.run(["curl", "-sfo", "/dev/null", "http://plain.test:8000"], check=True)
EOF
node_stop
expect_empty "listeners of a stopped node" ss -Hltn
node_start
wait_until 10 shop -f https://shop.test:8443 || fail "nothing after a new start: $(orlop why)"
orlop route set --node none || fail "route set"
closed() { ! nc -z 127.0.0.1 8443; }
wait_until 10 closed || fail "the proxy goes on"
