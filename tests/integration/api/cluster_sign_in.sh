#!/bin/bash
# Sign-in through a follower, with a provider that has a private CA. A session survives the leader's death; a sign-in that
# the dead leader had begun is refused with its cause.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
unset HTTP_PROXY HTTPS_PROXY ALL_PROXY http_proxy https_proxy all_proxy
export ORLOP_HTTP=7380
cd "$test_dir" || exit 1
cluster_new 3
issuer=https://$(address 254):8443

openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=provider -addext "subjectAltName=IP:$(address 254)" \
    -keyout key.pem -out ca.pem 2>/dev/null || fail "openssl"
# The code is the nonce, so this provider needs no login page.
cat >provider.js <<'JS'
const crypto = require("node:crypto");
const fs = require("node:fs");
const [key, cert, issuer] = [fs.readFileSync("key.pem"), fs.readFileSync("ca.pem"), process.argv[2]];
const encode = (value) => Buffer.from(JSON.stringify(value)).toString("base64url");
require("node:https").createServer({ key, cert }, async (request, response) => {
  let body = "";
  for await (const chunk of request) body += chunk;
  const claims = { iss: issuer, aud: "orlop", sub: "ann", exp: Date.now() / 1000 + 600, nonce: new URLSearchParams(body).get("code") };
  const text = `${encode({ alg: "RS256" })}.${encode(claims)}`;
  response.end(JSON.stringify({
    issuer, authorization_endpoint: issuer, token_endpoint: issuer, jwks_uri: issuer,
    keys: [crypto.createPublicKey(key).export({ format: "jwk" })],
    id_token: `${text}.${crypto.sign("sha256", Buffer.from(text), key).toString("base64url")}`,
  }));
}).listen(8443);
JS
node provider.js "$issuer" &
provider=$!
test_cleanup() { kill "$provider" && wait "$provider"; } 2>/dev/null
wait_until 60 curl -sf --cacert ca.pem "$issuer" || fail "the provider does not start"

api() { on 2 curl -s -H 'Content-Type: application/json' -d "$2" "${@:3}" "http://127.0.0.1:$ORLOP_HTTP/api/v1/$1"; }
begin() { api sign-in-start {} | jq -c '{ticket, code: (.url | capture("nonce=(?<v>[^&]+)").v), state: (.url | capture("state=(?<v>[^&]+)").v)}'; }

expect_output 1 "pass its CA with --ca" on 2 orlop sso set "$issuer" --client-id orlop
expect_code 0 on 2 orlop sso set "$issuer" --client-id orlop --ca ca.pem
expect_code 0 on 2 orlop sso allow sub=ann --role developer --app shop
expect "the leader" m1 "$(on 2 orlop status --format json | jq -r .leader)"
session=$(api sign-in "$(begin)" | jq -r .token)
change() { api variable-change "{\"app\": \"$1\", \"set\": [{\"name\": \"A\", \"value\": \"1\"}]}" -H "Authorization: Bearer $session" -o /dev/null -w '%{http_code}'; }
expect "its app" 200 "$(change shop)"
expect "another app" 403 "$(change other)"

begun=$(begin)
machine_kill 1
eventually '^200$' change shop
expect_match "the old leader's ticket" "under another leader" "$(api sign-in "$begun")"
expect_match "a new sign-in" '"token"' "$(api sign-in "$(begin)")"
