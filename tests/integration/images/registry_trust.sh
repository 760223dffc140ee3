#!/bin/bash
# Whom a pull trusts on its way, and through whom it goes: the registry's server for tokens on another host, a machine without
# CAs, odd files beside them, proxies, mirrors. Each way ends at a registry that lets us in and has no image.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/registry.sh"
test_cleanup() {
    [ -z "${mock-}" ] || { kill "$mock" 2>/dev/null; wait "$mock" 2>/dev/null; }
    ip addr del 10.77.0.1/32 dev lo 2>/dev/null
    ip addr del 10.77.0.2/32 dev lo 2>/dev/null
}
export ORLOP_TEST_PAUSE_MS=1 ORLOP_CERTS_DIRS=$test_dir/certs.d ORLOP_REGISTRIES=$test_dir/registries.json
ip addr add 10.77.0.1/32 dev lo
ip addr add 10.77.0.2/32 dev lo
registry=10.77.0.1:5001 tokens=10.77.0.2:5002
registry_ca
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj "/CN=tokens" -addext subjectAltName=IP:10.77.0.2 \
    -keyout "$test_dir/tokens.key" -out "$test_dir/tokens.crt" 2>/dev/null || fail "openssl"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -pkeyopt ec_param_enc:explicit -nodes -subj "/CN=spelled" \
    -keyout "$test_dir/spelled.key" 2>/dev/null | cat "$test_dir/tokens.crt" - >"$test_dir/spelled.crt"
for _ in {1..33}; do echo "$(<"$test_dir/tokens.crt")"; done >"$test_dir/long.crt"

python3 - "$test_dir" <<'PY' &
import http.server, ssl, sys, threading
folder = sys.argv[1]
class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def say(self, status, body=b"", **headers):
        self.send_response(status)
        for k, v in headers.items():
            self.send_header(k.replace("_", "-"), v)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)
    def log_message(self, *args):
        pass
    def do_GET(self):
        with open(folder + "/asked", "a") as f:
            print(self.path, self.headers.get("Authorization"), file=f)
        if self.path.startswith("/token"):
            self.say(200, b'{"token": "T"}')
        elif self.headers.get("Authorization") != "Bearer T":
            self.say(401, WWW_Authenticate='Bearer realm="https://10.77.0.2:5002/token",service="s"')
        else:
            self.say(404)
def serve(address, port, cert, key, version=ssl.TLSVersion.TLSv1_3):
    server = http.server.ThreadingHTTPServer((address, port), Handler)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.maximum_version = version
    tls.load_cert_chain(cert, key)
    server.handle_error = lambda *args: None  # who does not trust it hangs up
    server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    threading.Thread(target=server.serve_forever).start()
serve("10.77.0.1", 5001, folder + "/certs/server.crt", folder + "/certs/server.key")
serve("10.77.0.2", 5002, folder + "/tokens.crt", folder + "/tokens.key", ssl.TLSVersion.TLSv1_2)
serve("10.77.0.2", 5003, folder + "/spelled.crt", folder + "/tokens.key")
serve("10.77.0.2", 5004, folder + "/long.crt", folder + "/tokens.key")
serve("10.77.0.2", 5005, folder + "/long.crt", folder + "/tokens.key", ssl.TLSVersion.TLSv1_2)
open(folder + "/ready", "w").close()
PY
mock=$!
wait_until 30 test -e "$test_dir/ready" || fail "the registry does not start"

# says WHAT PATTERN: what a pull ends with. says_of IMAGE WHAT PATTERN
says() { says_of $registry/x:1 "$@"; }
says_of() { expect_match "$2" "^failed [0-9]+ .*$3" "$("$ORLOP_BUILD/tests/puller" "$test_dir/store" "$1" 2>&1 | tail -n 1)"; }
let_in="$registry has no x:1"

# As with Docker, what a folder of certs.d has is for all that its registry leads to.
says "no CA" "certificate of $registry is not trusted .*certs.d/$registry/ca.crt"
mkdir -p "$ORLOP_CERTS_DIRS/$registry"
cp "$test_dir/certs/ca.crt" "$ORLOP_CERTS_DIRS/$registry/"
says "no CA of the server for tokens" "certificate of $tokens is not trusted .*certs.d/$registry/ca.crt"
cp "$test_dir/tokens.crt" "$ORLOP_CERTS_DIRS/$registry/"
says "both CAs" "$let_in"
certs=$ORLOP_CERTS_DIRS/$registry
printf '\0\5\26\7' >"$certs/._ca.crt"
head -c 300 "$certs/ca.crt" >"$certs/a.crt"
openssl x509 -in "$certs/tokens.crt" -outform DER -out "$certs/der.crt" && rm "$certs/tokens.crt" || fail "openssl"
sed -i G "$certs/ca.crt"
says "with odd ones beside them" "$let_in"
rm "$certs"/*.crt
echo "here it goes" >"$certs/ca.crt"
says "a file without a certificate" "certs.d/$registry/ca.crt has no PEM certificate"
rm -r "$ORLOP_CERTS_DIRS"
echo "{\"insecure-registries\": [\"$registry\"]}" >"$ORLOP_REGISTRIES"
says "an insecure one" "$let_in"
rm "$ORLOP_REGISTRIES"
SSL_CERT_FILE=$test_dir/none says "a machine without CAs" "$registry cannot be checked: $test_dir/none is missing; .*ca-certificates"
for port in 5003 5004 5005; do says_of 10.77.0.2:$port/x:1 "costly certificates at $port" "server certificates rejected"; done

# A mirror of a registry that is not there; what it has lies below a name of its own, and wants a login.
rm "$test_dir/asked"
cat >"$ORLOP_REGISTRIES" <<JSON
{"mirrors": {"10.77.0.1:9": ["https://$registry/v2/proxy"]}, "insecure-registries": ["$registry"],
 "auths": {"$registry": {"username": "me", "password": "secret: 1"}}}
JSON
says_of 10.77.0.1:9/x:1 "a file that everybody reads" "$ORLOP_REGISTRIES has passwords"
chmod 600 "$ORLOP_REGISTRIES"
says_of 10.77.0.1:9/x:1 "behind a mirror" "10.77.0.1:9 does not respond"
expect "what the mirror was asked" "/v2/proxy/x/manifests/1 None
/token?service=s&scope=repository%3Aproxy%2Fx%3Apull Basic $(printf 'me:secret: 1' | base64)
/v2/proxy/x/manifests/1 Bearer T" "$(cat "$test_dir/asked")"

# A proxy where nobody listens.
echo "{\"insecure-registries\": [\"$registry\"]}" >"$ORLOP_REGISTRIES"
export HTTPS_PROXY=http://127.0.0.1:9 HTTP_PROXY=http://127.0.0.1:9
says "a dead proxy" "the proxy for $registry .HTTPS_PROXY .* does not respond"
NO_PROXY="$registry 10.77.0.2" says "around it" "$let_in"
NO_PROXY="10.77.0.1:1,10.77.0.2" says "around it for another port" "the proxy for $registry .HTTPS_PROXY .* does not respond"
echo "registry_trust: ok"
