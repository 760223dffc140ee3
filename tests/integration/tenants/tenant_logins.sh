#!/bin/bash
# Neither a node's mirror login nor an administrator's registry login serves a tenant, unless the former is shared.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/registry.sh
. "$test_root/tests/lib/registry.sh"
test_cleanup() { registry_stop_all; }
export DOCKER_CONFIG=$test_dir/docker ORLOP_REGISTRIES=$test_dir/registries.json ORLOP_TEST_PAUSE_MS=1
cd "$test_dir" || exit 1
settings() { # SHARED-HOSTS. Nothing listens at the mirrored registry.
    install -m 600 /dev/stdin "$ORLOP_REGISTRIES" <<JSON
{"mirrors": {"localhost:9": ["http://localhost:5000"]}, "insecure-registries": ["localhost:5000"], "share-with-tenants": [$1],
 "auths": {"localhost:5000": {"username": "$registry_user", "password": "$registry_password"}}}
JSON
}
settings ""
registry_start private 5000 login
node_start
import busybox
expect_code 0 orlop login -u "$registry_user" --password-stdin localhost:5000 <<<"$registry_password"
expect_code 0 orlop image tag busybox localhost:5000/box:1
expect_code 0 orlop push localhost:5000/box:1
expect_code 0 orlop image rm busybox localhost:5000/box:1
expect_code 0 orlop tenant create acme --isolation any

echo "== a mirror's login"
orlop --tenant acme pull localhost:9/box:1 >/dev/null 2>&1 && fail "a tenant pulled with the mirror's login"
expect_code 0 orlop pull localhost:9/box:1
settings '"http://localhost:5000"'
expect_match "a URL" "share-with-tenants: .* is invalid" "$(orlop --tenant acme pull localhost:9/box:1 2>&1)"
settings '"localhost:5000"'
expect_code 0 orlop --tenant acme pull localhost:9/box:1

echo "== an administrator's login"
echo 'services: {box: {image: "localhost:5000/box:1", command: [sleep, inf], stop_grace_period: 0s}}' >compose.yaml
login_is_on_node() { grep -rqaF "$registry_password" "$ORLOP_STATE_DIR/agent"; }
expect_code 0 orlop --tenant acme -p app up
login_is_on_node && fail "the administrator's login was stored with the tenant's app"
expect_code 0 orlop -p own up
login_is_on_node || fail "the administrator's own app has no login"
node_stop
