#!/bin/bash
# The HTTP API of one machine. What is asked, and what must come of it, stands in api.py.
. "$(dirname "$0")/../../lib/node.sh"
[ -e "$images/busybox.tar" ] || { echo "SKIP: needs the images"; exit 77; }
python3 -c 'import jsonschema' 2>/dev/null || { echo "SKIP: needs python3-jsonschema"; exit 77; }
cd "$test_dir" || exit 1
export ORLOP_CONFIG_DIR=$test_dir/config ORLOP_HTTPS=7443 PATH=$ORLOP_BUILD/cli:$PATH
export -f holder

expect_match "what scripts read of a start" '^orlop is running: [^#]*$' "$(node_start | xargs)"
expect_empty "plain ports while there is no token" ss -Hltn 'src 127.0.0.1'
python3 "$test_root/tests/integration/api/api.py" "$images/busybox.tar" "$@" || fail "api.py"
python3 "$test_root/tests/lib/crowd.py" 7443 || fail "one address ends the handshakes of others"
node_stop

# On a terminal the start has a link.
expect_match "a start on a terminal" '^dashboard: http://127.0.0.1:[0-9]+/#login=orlop-api-[0-9a-f]{32}' \
    "$(python3 -c 'import pty; pty.spawn(["sh", "-c", "trap \"\" HUP; orlop dev --detach"])' </dev/null)"
node_stop

# A port that people have named; a certificate of their own, which is renewed.
certify() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=api -addext subjectAltName=DNS:localhost \
    -keyout key.pem -out cert.pem 2>/dev/null || fail "openssl"; }
described() { curl -sS --noproxy '*' --cacert "$1" https://localhost:7443/api/v1/openapi.json 2>&1 | head -c 20; }
certify
ORLOP_HTTP=7443 ORLOP_HTTPS='' node_start >/dev/null
expect_match "a port that is named" '^http://127.0.0.1:7443/#' "$(orlop dashboard)"
node_stop
ORLOP_HTTP=off ORLOP_HTTPS=7443,localhost ORLOP_HTTPS_CERT=$PWD/cert.pem ORLOP_HTTPS_KEY=$PWD/key.pem node_start >/dev/null
expect_match "its link" '^https://localhost:7443/#login=' "$(orlop dashboard)"
expect_empty "with ORLOP_HTTP=off" ss -Hltn 'src 127.0.0.1'
expect_match "a given certificate" '"openapi":"3.1' "$(described cert.pem)"
certify
expect_match "its successor" '"openapi":"3.1' "$(described cert.pem)"
echo nonsense >key.pem
expect_match "a key that is none leaves the one of before" '"openapi":"3.1' "$(described cert.pem)"
node_stop
ORLOP_HTTP=off ORLOP_HTTPS_CERT=$PWD/cert.pem ORLOP_HTTPS_KEY=$PWD/key.pem node_start >/dev/null
expect_code 1 orlop dashboard
expect_match "at a start it is told" "the key must match the certificate" "$out"
