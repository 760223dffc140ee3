# Sourced after node.sh or cluster.sh by the tests of routes: names below .test, an ACME server, a web server that tells what it was asked.
# shellcheck shell=bash
for tool in haproxy pebble wrk; do
    PATH=$PATH:/usr/sbin command -v $tool >/dev/null || { echo "SKIP: needs $tool"; exit 77; }
done
unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY
cd "$test_dir" || exit
echo "127.0.0.1 localhost" >"$test_dir.hosts" # beside it: machines may have no mount of what is in there
mount --bind "$test_dir.hosts" /etc/hosts || fail "no names"
helpers=() # pids
test_cleanup() { routes_cleanup; }
routes_cleanup() {
    [ ${#helpers[@]} = 0 ] || { kill "${helpers[@]}" 2>/dev/null; wait "${helpers[@]}" 2>/dev/null; }
    umount /etc/hosts
    rm "$test_dir.hosts"
}
# names ADDRESS NAME...: for clients and the ACME server. Before that starts: it keeps what it has read for seconds.
names() { echo "$*" >>"$test_dir.hosts"; }

# certificate FILE NAME [DAYS]: FILE.crt, signed by itself, and FILE.key
certificate() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days "${3-90}" -subj "/CN=$2" -addext "subjectAltName=DNS:$2" \
        -keyout "$1.key" -out "$1.crt" 2>/dev/null || fail "openssl req"
}

# acme_start SECONDS [OPTION...]: at $acme, which acme.crt vouches for. Its certificates last so long, and acme-ca.crt is their root.
acme=https://acme.test:14000/dir
acme_start() {
    certificate acme acme.test
    cat >pebble.json <<EOF
{"pebble": {"listenAddress": ":14000", "managementListenAddress": ":15000", "certificate": "acme.crt", "privateKey": "acme.key",
            "httpPort": 80, "tlsPort": 443, "certificateValidityPeriod": $1, "domainBlocklist": ["forbidden.test"]}}
EOF
    PEBBLE_VA_NOSLEEP=1 PEBBLE_CHAIN_LENGTH=1 pebble -config pebble.json "${@:2}" >pebble.log 2>&1 &
    helpers+=($!)
    wait_until 30 curl -sf --cacert acme.crt -o acme-ca.crt https://acme.test:15000/roots/0 || fail "pebble: $(cat pebble.log)"
}
# served_certificate HOST [ADDRESS]: its serial number
served_certificate() { openssl s_client -connect "${2-$1}:443" -servername "$1" </dev/null 2>/dev/null | openssl x509 -noout -serial; }

# site_conf WORD [PORT]: for the image nginx. HTTP/2 without TLS is on the next port.
site_conf() {
    cat <<EOF
access_log off;
server {
    listen ${2-80};
    location / { return 200 "$1 \$hostname \$request_uri for=\$http_x_forwarded_for real=\$http_x_real_ip by=\$http_x_forwarded_proto more=\$http_forwarded\$http_x_forwarded_host\n"; }
    location /files/ { root /tmp; client_max_body_size 0; dav_methods PUT; create_full_put_path on; }
}
server {
    listen $((${2-80} + 1)) http2;
    ssi on; ssi_types *; # as with gRPC, no length is told
    add_trailer grpc-status 0;
    return 200 "\$server_protocol \$content_type\n";
}
EOF
}
status_of() { curl -s -o /dev/null -w '%{http_code}' "$@"; }
# proxy_says COMMAND: HAProxy's own word, on the node of ORLOP_RUN_DIR
proxy_says() { echo "$1" | nc -NU "$ORLOP_RUN_DIR/routes/sock"; }
proxy_pid() { proxy_says "show info" | sed -n 's/^Pid: //p'; }

# load_start URL: 8 connections, some hundred requests a second. load_stop sets $requests and $failures.
load_start() {
    echo "function delay() return ${ORLOP_TEST_ROUTE_PAUSE_MS-25} end" >"$test_dir/pace.lua"
    env --default-signal=INT wrk -t1 -c8 -d1h --timeout 60s -s "$test_dir/pace.lua" "$@" >"$test_dir/wrk.out" 2>&1 &
    load=$!
    helpers+=($load)
    has_load() { [ "$(ss -Htnp state established dport = :443 | grep -c "pid=$load,")" = 8 ]; }
    wait_until 30 has_load || fail "wrk does not connect: $(cat "$test_dir/wrk.out")"
}
load_stop() {
    kill -INT "$load"
    wait "$load"
    unset 'helpers[-1]'
    requests=$(awk '/requests in/ {print $1}' "$test_dir/wrk.out")
    failures=$(awk '/Socket errors/ {n += $4 + $6 + $8 + $10} /Non-2xx/ {n += $NF} END {print n + 0}' "$test_dir/wrk.out")
    [ "${requests:-0}" -gt 8 ] || fail "wrk has asked next to nothing: $(cat "$test_dir/wrk.out")"
}
