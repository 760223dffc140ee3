#!/bin/bash
# Route options, wildcard hosts and upstream proxies, through a real HAProxy. routes.sh has plain routes.
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/routes.sh"
names 127.0.0.1 {site,other,a.wild,b.a.wild,exact.wild,a.acme}.test
export ORLOP_HTTP=7380
certificate wild '*.wild.test'
cat wild.crt wild.key >wild.pem
letters() { head -c "$1" /dev/zero | tr '\0' a; }
cat >web.conf <<'EOF'
access_log off;
large_client_header_buffers 4 64k;
underscores_in_headers on;
server {
    listen 80;
    listen 443 ssl;
    ssl_certificate /run/secrets/wild;
    ssl_certificate_key /run/secrets/wild;
    location / {
        add_header X-Replica $hostname;
        return 200 "$request_uri for=$http_x_forwarded_for by=$http_x_forwarded_proto:$http_x_forwarded_port prefix=$http_x_forwarded_prefix user=$http_x_user host=$http_host sni=$ssl_server_name.\n";
    }
    location /cookie { add_header Set-Cookie $http_cookie; return 200; }
}
EOF
cat >auth.conf <<'EOF'
access_log off;
server {
    listen 9091;
    if ($cookie_session = "") { return 302 "https://login.test$request_uri&from=$http_x_forwarded_method,$http_x_forwarded_host$http_x_forwarded_uri"; }
    add_header X-User $cookie_user;
    return 200;
}
EOF
password='a pass:word longer than sixteen bytes'
{
    printf '\xef\xbb\xbf# staff\n'
    for kind in apr1 1 5 6; do echo "u$kind:$(openssl passwd "-$kind" "$password")"; done
    echo "sha:{SHA}$(printf %s "$password" | openssl sha1 -binary | base64)"
    perl -le 'print "bcrypt:", crypt($ARGV[0], q($2y$05$abcdefghijklmnopqrstuu))' "$password"
} | sed 's/$/\r/' >users
cat >compose.yaml <<'EOF'
name: site
x-http: &http {host: site.test, tls: false}
services:
  web:
    image: nginx
    deploy: {replicas: 2}
    healthcheck: {test: [CMD, wget, -qO/dev/null, "http://127.0.0.1"], interval: 1h, start_period: 1h, start_interval: 200ms}
    configs: [{source: web, target: /etc/nginx/conf.d/default.conf}]
    secrets: [wild]
    x-orlop:
      route:
        - http://site.test
        - {host: "*.wild.test", certificate: wild, key: wild}
        - {host: exact.wild.test, certificate: wild, key: wild, https_redirect: false, add_prefix: /exact, request_headers: {Host: inner}}
        - {<<: *http, path: /office, allow: [127.0.0.8/30, "2001:db8::/33"]}
        - {<<: *http, path: /admin, basic_auth: {secret: users, realm: Staff, user_header: X-User}}
        - {<<: *http, path: /sso, forward_auth: {url: "http://auth:9091/verify?a", copy_headers: [X-User]}}
        - {<<: *http, path: /old, strip_prefix: true, redirect: {to: /, permanent: true}}
        - {<<: *http, path: /away, redirect: {to: "https://other.test/?a", keep_path: false}, response_headers: {X-Note: away}}
        - {<<: *http, path: /api, strip_prefix: true, add_prefix: /v2}
        - {<<: *http, path: /limited, rate_limit: {requests: 2, period: 24h}}
        - {<<: *http, path: /fast, rate_limit: {requests: 20, burst: 1}}
        - {<<: *http, path: /sticky, sticky: true}
        - {<<: *http, path: /tls, port: 443, protocol: https}
        - {<<: *http, path: /works, maintenance: true, maintenance_page: "<p>100%[src]\n\nsoon${PADDING}", maintenance_allow: 127.0.0.9}
        - {<<: *http, path: /re, rewrite_regex: [{match: "^/re/(.*)", to: "/$${1}"}, {match: "~", to: ""}]}
        - {<<: *http, path: /staff, allow: [127.0.0.8/30, "2001:db8::/33"], rewrite_regex: [{match: ^/staff, to: ""}]}
        - {<<: *http, path: /go, redirect_regex: [{match: "^.*?/go/(.*)", to: "/$${1}#%[src]';", permanent: true}]}
        - {<<: *http, path: /slow, rewrite_regex: [{match: "(?:x?){900}y", to: /}]}
        - {<<: *http, path: /nested, rewrite_regex: [{match: "(a+)+$$", to: "$$0$$0$$0$$0$$0$$0$$0$$0$$0"}]}
        - {<<: *http, path: /cors, cors: {origin_regex: 'https://\w+\.test', methods: [PUT], max_age: 1m}, basic_auth: {secret: users}}
        - <<: *http
          path: /headers
          request_headers: {X-User: "%[src] $${HOME} \"'; # \\"}
          response_headers: {Server: "", X-Frame-Options: DENY}
  auth:
    image: nginx
    configs: [{source: auth, target: /etc/nginx/conf.d/default.conf}]
  silent:
    image: busybox
    command: nc -ll -p 80 -e sh -c 'read line || exit; echo opened >>/tmp/log; cat >/dev/null; echo closed >>/tmp/log'
    stop_signal: SIGKILL
    x-orlop: {route: "http://site.test/poll"}
configs: {web: {file: web.conf}, auth: {file: auth.conf}}
secrets: {wild: {file: wild.pem}, users: {file: users}}
EOF
echo "PADDING=$(letters 20000)" >.env
site=http://site.test
get() { curl -s --path-as-is --cacert wild.crt "$@"; }
body() { expect_match "$1" "$2" "$(get "${@:3}")"; }
outcome() { get -o /dev/null -w '%{http_code} %{redirect_url}' "$@" | sed 's/ $//'; }
status() { expect "$1" "$2" "$(outcome "${@:3}")"; }
has_status() { [ "$(outcome "${@:2}")" = "$1" ]; }
await() { wait_until 60 has_status "${@:2}" || fail "$1: $(outcome "${@:3}"); $(orlop route ls 2>&1)"; }
header() { get -o /dev/null -w "%header{$1}" "${@:2}"; }
node_start
import nginx busybox
orlop route set --node "$(orlop node ls -q)" || fail "route set"
expect_code 0 orlop up
await "the first request" 200 https://a.wild.test
proxy=$(proxy_pid)

echo "== large cookies, and clients that leave"
cookie=a=$(letters 40000)
for version in --http1.1 --http2; do
    [ "$(header set-cookie $version -H "Cookie: $cookie" https://a.wild.test/cookie)" = "$cookie" ] || fail "a large cookie with $version"
done
curl -s --retry 9 $site/poll &
helpers+=($!)
wait_until 60 orlop exec silent grep -q opened /tmp/log || fail "the long poll did not arrive"
kill "${helpers[-1]}"
unset 'helpers[-1]'
wait_until 60 orlop exec silent grep -q closed /tmp/log || fail "the backend connection outlives the client"

echo "== hosts, paths and headers"
body "wildcard" "^/x for=127.0.0.1 by=https:443 .*host=a.wild.test " https://a.wild.test/x
status "two labels" 404 http://b.a.wild.test
status "wildcard over HTTP" "308 https://a.wild.test/x" http://a.wild.test/x
for scheme in http https; do body "an exact host wins" "^/exact/x\?y .*by=$scheme:.* host=inner " "$scheme://exact.wild.test/x?y"; done
body "the port of Host" "by=http:81 " $site -H "Host: site.test:81"
body "prefixes" "^/v2/x\?y .*by=http:80 prefix=/api " "$site/api/x?y"
body "only the prefix" "^/v2/ " $site/api
body "HTTPS backend" "sni=site.test" $site/tls
status "redirect" "301 $site/x?y" "$site/old/x?y"
status "redirect of a POST" "308 $site/" $site/old -d a
status "a redirect stays on the host" "301 $site/other.test" $site/old//other.test
status "fixed redirect" "302 https://other.test/?a" $site/away/x
expect "its header" away "$(header x-note $site/away)"
get $site/headers -H "X_User: forged" -H "X-User: forged" | grep -qF "user=%[src] \${HOME} \"'; # \\ host" || fail "request header: $(get $site/headers)"
expect "response headers" "DENY," "$(header x-frame-options $site/headers),$(header server $site/headers)"

echo "== allowlist, maintenance, rate limit"
for pair in 7:403 8:200 11:200 12:403; do status "allowlist $pair" "${pair#*:}" $site/office --interface "127.0.0.${pair%:*}"; done
status "a forged address" 403 $site/office -H "X-Forwarded-For: 127.0.0.8"
for path in //office /./office /%6fffice /%6fffice/%zz%00 /office%2fx '/office;x' '/\office' '/;a/office'; do
    expect "$path" "400 from " "$(outcome "$site$path") from $(header server "$site$path")"
done
for path in //x /a%20b/100% /api//%41; do expect_match "$path reaches the app" nginx "$(header server "$site$path")"; done
status "maintenance" 503 $site/works
[ "$(get $site/works)" = "$(printf '<p>100%%[src]\n\nsoon')$(letters 20000)" ] || fail "the maintenance page differs"
status "maintenance bypass" 200 $site/works --interface 127.0.0.9
for code in 200 200 429; do status "rate limit" $code $site/limited; done
expect_match "Retry-After" "^[0-9]{5}$" "$(header retry-after $site/limited)"
status "another client" 200 $site/limited --interface 127.0.0.9
for _ in 1 2 3; do await "the bucket refills" 200 $site/fast; done

echo "== regular expressions and CORS"
body "rewrite" "^/ab\?c~ " "$site/re/a~b?c~"
for path in admin ad~min/x /admin ./admin %61dmin 'admin;x' office sso works; do status "a rewrite to $path" 403 "$site/re/$path"; done
for path in x/.~./admin x/%2~e%2e/admin .~.; do
    expect "a rewrite to $path" "400 from " "$(outcome "$site/re/$path") from $(header server "$site/re/$path")"
done
status "the same restriction" 200 $site/staff/office --interface 127.0.0.8
status "another restriction" 403 $site/staff/admin --interface 127.0.0.8
expect "a literal redirect on the same host" "/other.test%0d%0a#%[src]';" "$(header location "$site/go//other.test%0d%0a")"
body "no exponential backtracking" "^/nested/a+b " "$site/nested/$(letters 100)b"
status "a long result" 414 "$site/nested/$(letters 1000)"
body "an expensive expression" "exceeded their CPU limit" "$site/slow/$(letters 30000)"
status "another route's limit is separate" 200 "$site/re/$(letters 4000)"
preflight=(-X OPTIONS -H "Access-Control-Request-Method: PUT" -H "Origin: https://a.test")
expect "preflight" "200 https://a.test PUT 60 Origin" "$(get $site/cors "${preflight[@]}" \
    -w '%{http_code} %header{access-control-allow-origin} %header{access-control-allow-methods} %header{access-control-max-age} %header{vary}')"
status "only OPTIONS is a preflight" 401 $site/cors "${preflight[@]:2}"
expect_empty "a longer origin" header access-control-allow-origin $site/cors -H "Origin: https://a.test.other.test"

echo "== the health URL"
health=/.well-known/orlop/health
for host in 127.0.0.1 "[::1]" "" unknown.test; do body "host '$host'" "^ok$" -0 "$site$health" -H "Host:${host:+ $host}"; done
expect_empty "an invalid host reaches no app" header server "$site$health" -H "Host: site.test/api"
body "an app keeps the path" "^$health for=" "$site$health"
status "other paths" 404 "http://127.0.0.1$health/x"

echo "== basic authentication"
expect "challenge" 'Basic realm="Staff"' "$(header www-authenticate $site/admin)"
for user in uapr1 u1 u5 u6 sha bcrypt; do
    await "$user" 200 $site/admin -u "$user:$password"
    await "$user with a wrong password" 401 $site/admin -u "$user:x$password"
done
body "user header" "user=sha " $site/admin -u "sha:$password" -H "X_User: forged" -H "X-User: forged"
status "an unknown user" 401 $site/admin -u "nobody:$password"
for value in "Basic" "Basic !" "Basic YQ==" "Bearer x"; do status "$value" 401 $site/admin -H "Authorization: $value"; done
verifier() { ss -Hxlp src "$ORLOP_RUN_DIR/routes/root/passwords" | grep -oP '"orlop-passwords",pid=\K[0-9]+'; }
kill -KILL "$(verifier | head -1)" || fail "no password verifier runs"
await "a killed verifier is replaced" 401 $site/admin -u sha:wrong
has_logged() { orlop route logs | grep /admin | grep -qw 401; }
wait_until 60 has_logged || fail "the request log: $(orlop route logs)"
echo "sha:cleartext" >users
expect_code 3 orlop up
expect_match "a bad file" "secret users: line 1: unsupported password hash" "$out"
echo "sha:$(openssl passwd -6 new)" >users
expect_code 0 orlop up
await "the old password" 401 $site/admin -u "sha:$password"
await "the new password" 200 $site/admin -u sha:new

echo "== forward authentication"
await "login" "302 https://login.test/verify?a&from=POST,site.test/sso/x?y" "$site/sso/x?y" -d a
body "admitted" "user=ann " $site/sso -b "session=1; user=ann" -H "X-User: forged"
body "no forged identity" "user= " $site/sso -b session=1 -H "X-User: forged" -H "X_User: forged"
cat >other.yaml <<'EOF'
name: other
services:
  web:
    image: nginx
    x-orlop: {route: {host: a.acme.test, tls: false, forward_auth: {url: "http://auth:9091"}}}
EOF
orlop tenant create acme --isolation container --host '*.acme.test' >/dev/null 2>&1 || fail "tenant create"
expect_code 0 orlop --tenant acme -f other.yaml up
expect_match "up" "closed, requests get 503: forward authentication needs one service auth" "$out"
await "a tenant cannot use another's service" 503 http://a.acme.test -b session=1
sed -i 's|host: a.acme.test|host: "*.test"|' other.yaml
expect_code 7 orlop --tenant acme -f other.yaml up
sed -i 's|host: "\*.test"|host: other.test|; $a networks: {default: {external: true, name: site_default}}' other.yaml
sed -i '/^  auth:/a\    x-orlop: {route: {host: login.test, tls: false, port: 9091}}' compose.yaml
expect_code 0 orlop up
expect_code 0 orlop -f other.yaml up
expect_match "up" "http://other.test routes to port 80" "$out"
await "an app on a shared network can" 200 http://other.test -b session=1
expect_code 0 orlop stop auth
await "without the service" 503 $site/sso -b session=1

echo "== viewers do not see header values"
token=$(orlop token create --api --role viewer 2>/dev/null)
for call in route-list app-outline; do
    out=$(curl -sS -H "Authorization: Bearer $token" "http://127.0.0.1:$ORLOP_HTTP/api/v1/$call?app=site")
    expect_match "$call" /headers "$out"
    [[ $out != *'{HOME}'* ]] || fail "$call shows a request header"
done

echo "== sticky sessions"
replica=$(header x-replica -c jar $site/sticky)
for _ in 1 2 3 4; do expect "the same replica" "$replica" "$(header x-replica -b jar $site/sticky)"; done
expect_empty "no second cookie" header set-cookie -b jar $site/sticky
sed -i -E 's/[0-9a-f]{16}$/gone/' jar
expect_match "an unknown replica" "^orlop_[0-9a-f]{8}=[0-9a-f]{16}; Path=/; HttpOnly; SameSite=Lax$" "$(header set-cookie -b jar $site/sticky)"

echo "== upstream proxies"
expect_code 2 orlop route set --trusted-proxy cdn.test
orlop route set --trusted-proxy 127.0.1.0/24 --proxy-protocol 127.0.2.1 || fail "route set"
expect_match "settings" "^trusted proxies: 127.0.1.0/24$" "$(orlop route set)"
cdn=(--interface 127.0.1.1)
await "PROXY protocol" 200 https://a.wild.test --interface 127.0.2.1 --haproxy-protocol
await "allowlist behind a proxy" 200 $site/office "${cdn[@]}" -H "X-Forwarded-For: 2001:db8:7fff::1"
status "outside the range" 403 $site/office "${cdn[@]}" -H "X-Forwarded-For: 2001:db8:8000::1"
body "a chain" "for=192.0.2.2 by=https:443 " http://a.wild.test "${cdn[@]}" -H "X-Forwarded-Proto: https" -H "X-Forwarded-For: 192.0.2.1, 192.0.2.2, 127.0.1.2"
body "an invalid hop" "for=127.0.1.1 " $site "${cdn[@]}" -H "X-Forwarded-For: 192.0.2.1, unknown"
body "two clients on one connection" "for=192.0.2.4 " $site "${cdn[@]}" -H "X-Forwarded-For: 192.0.2.3" --next $site "${cdn[@]}" -H "X-Forwarded-For: 192.0.2.4"
logs_client() { orlop route logs | grep -qF 192.0.2.4; }
wait_until 60 logs_client || fail "the request log lacks the client: $(orlop route logs | tail -3)"
with_header() { printf 'PROXY TCP4 192.0.2.7 192.0.2.8 1000 80\r\nGET / HTTP/1.0\r\nHost: site.test\r\n\r\n' | nc -s "$1" 127.0.0.1 80; }
expect_match "the address in the PROXY header" "for=192.0.2.7 " "$(with_header 127.0.2.1)"
expect_match "a PROXY header from elsewhere" "^HTTP/1.. 400" "$(with_header 127.0.2.2)"
orlop route set --trusted-proxy none || fail "route set"
await "trust is revoked" 403 $site/office "${cdn[@]}" -H "X-Forwarded-For: 127.0.0.8"

expect "no change restarted HAProxy" "$proxy" "$(proxy_pid)"
node_stop
verifier_exited() { [ -z "$(verifier)" ]; }
wait_until 60 verifier_exited || fail "the password verifier outlives HAProxy"
