#!/bin/bash
# A developer's day in headless Chromium, with Gitea as the forge and the OpenID Connect provider. This script is the
# administrator's setup; tests/page/developer.mjs is the developer. ORLOP_PAGE_SHOTS=DIRECTORY saves screenshots.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/page/needs.sh
. "$test_root/tests/page/needs.sh"
# shellcheck source=tests/lib/gitea.sh
. "$test_root/tests/lib/gitea.sh"
for tool in buildah busybox haproxy; do PATH=$PATH:/usr/sbin command -v $tool >/dev/null || { echo "SKIP: needs $tool"; exit 77; }; done
test_cleanup() { gitea_stop; }
gitea_oauth=true gitea_start 127.0.0.1
node_start >/dev/null
expect_code 0 orlop init --address 127.0.0.1
import postgres webapp
expect_code 0 orlop route set --node "$(orlop node ls -q)"

echo "== a shop with a database, and a branch that breaks its checkout"
repository shop
mkdir -p site/cgi-bin
cat >compose.yaml <<'YAML'
services:
  web:
    image: webapp
    entrypoint: [httpd, -f, -p, "80", -h, /site]
    environment: {GREETING: "${GREETING:?}"}
    volumes: ["./site:/site:ro"]
    stop_signal: SIGKILL
    deploy: {update_config: {monitor: 1ms}}
    x-orlop: {route: "http://${HOST:-shop.localhost}"}
  db:
    image: postgres
    environment: {POSTGRES_HOST_AUTH_METHOD: trust}
    healthcheck: {test: [CMD, psql, -h, 127.0.0.1, -U, postgres, -c, SELECT], interval: 1h, start_period: 1h, start_interval: 300ms}
    volumes: ["data:/var/lib/postgresql/data"]
volumes: {data: {}}
YAML
cat >site/cgi-bin/index.cgi <<'SH'
#!/bin/sh
printf 'Content-Type: text/plain\r\n\r\n'
echo "$GREETING, version 1"
psql -qtA -h db -U postgres -c 'SELECT name FROM products'
SH
chmod +x site/cgi-bin/index.cgi
push "Open the shop"
export GOOD_COMMIT=$commit
git checkout -q -b checkout
sed -i 's/version 1/version 2/' site/cgi-bin/index.cgi
cat >>site/cgi-bin/index.cgi <<'SH'
[ "$QUERY_STRING" != checkout ] || cat >&2 <<'TRACEBACK'
Traceback (most recent call last):
  File "checkout.py", line 42, in total
    return price / len(cart)
ZeroDivisionError: division by zero
TRACEBACK
SH
push "Show the average price"
git checkout -q -b migration
sed -i 's/^  web:/  migrate: {image: webapp, entrypoint: [sh, -c, "exit 3"]}\n&\n    depends_on: {migrate: {condition: service_completed_successfully}}/' compose.yaml
push "Add a bad migration"
export SHOP_CHECKOUT=$PWD

add() { orlop source add "$1" "$url" --token "$test_dir/token" --every 2s "${@:2}"; }
stock() { orlop -p "$1" exec -T db psql -U postgres -c "CREATE TABLE products AS SELECT '$2' AS name"; }
expect_code 0 orlop -p staging env set HOST=staging.localhost GREETING=Testing
expect_code 0 orlop -p prod env set GREETING=Hello
expect_output 3 "--approve $GOOD_COMMIT" add staging --status gitea --status-token "$test_dir/token"
expect_code 0 orlop source sync staging --approve "$GOOD_COMMIT" --wait
expect_code 0 add prod --promote-only
expect_code 0 orlop promote staging prod --approve </dev/null
expect_code 0 stock staging "Test teapot"
expect_code 0 stock prod "Real kettle"
expect_code 0 orlop preview enable staging --domain preview.localhost --pull-requests

echo "== a blog that is not deployed yet"
# Its build waits until the test ends the process with this argument.
export BUILD_PAUSE=1$RANDOM$$
repository blog
cp "$(command -v busybox)" .
cat >Dockerfile <<EOF
FROM scratch
COPY busybox /
RUN ["/busybox", "sh", "-c", "echo compiling \$((42 * 101010101)) posts; /busybox sleep $BUILD_PAUSE; echo compiled"]
CMD ["/busybox", "sleep", "1d"]
EOF
cat >compose.yaml <<'YAML'
services:
  blog:
    build: {context: ., network: none}
    environment: {TITLE: "${TITLE:?}", API_KEY: "${API_KEY:?}"}
    stop_signal: SIGKILL
    deploy: {update_config: {monitor: 1ms}}
YAML
push "Start a blog"
git checkout -q -b imported
sed -i 's/build: .*/image: webapp\n    entrypoint: [sleep, 1d]/' compose.yaml
push "Use an imported image"

echo "== sign-in"
export PASSWORD=pass-$RANDOM-word
"$gitea" --config "$test_dir/gitea/app.ini" admin user create --username dana --email dana@example.org \
    --password "$PASSWORD" --must-change-password=false >/dev/null || fail "Gitea has not created the user"
gitea_api POST orgs '{"username": "acme"}' >/dev/null
developers=$(gitea_api POST orgs/acme/teams '{"name": "developers", "permission": "read", "units": ["repo.code"]}' | jq .id)
gitea_api PUT "teams/$developers/members/dana"
gitea_api PUT repos/team/shop/collaborators/dana '{"permission": "write"}'
dashboard=$(orlop dashboard | cut -d '#' -f 1)
client=$(gitea_api POST user/applications/oauth2 "{\"name\": \"Orlop\", \"confidential_client\": true, \"redirect_uris\": [\"$dashboard\"]}")
jq -r .client_secret <<<"$client" >"$test_dir/client-secret"
issuer=$(curl -sf "$gitea_url/.well-known/openid-configuration" | jq -r .issuer)
expect_code 0 orlop sso set "$issuer" --client-id "$(jq -r .client_id <<<"$client")" --client-secret-file "$test_dir/client-secret"
expect_code 0 orlop sso allow groups=acme:developers --role developer --app staging --app prod --app blog
expect_code 0 orlop up -d -p billing -f - <<<'services: {db: {image: webapp, entrypoint: [sleep, 1d], stop_signal: SIGKILL}}'

GITEA_TOKEN=$(<"$test_dir/token") OTHER_PORTS="80 3000" in_browser developer.mjs "$dashboard" "$gitea_url" || fail "the developer's day"
