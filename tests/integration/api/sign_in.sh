#!/bin/bash
# Sign-in with OpenID Connect: the cases are in tests/clients/sign_in.js. The settings survive a restart, and the client's
# secret is shown nowhere.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
modules=$("$test_root/tests/clients/install" --path)/node_modules
[ -d "$modules/oidc-provider" ] || { echo "SKIP: needs tests/clients/install"; exit 77; }
unset HTTP_PROXY HTTPS_PROXY ALL_PROXY http_proxy https_proxy all_proxy
export ORLOP_CONFIG_DIR=$test_dir/config ORLOP_HTTP=7380
cd "$test_dir" || exit 1
node_start >/dev/null
expect_code 0 orlop init --address 127.0.0.1

expect_output 5 "sso set" orlop sso allow groups=x --role viewer
echo s3cret >secret
expect_output 1 "the provider is set, but" orlop sso set http://127.0.0.1:1 --client-id orlop --client-secret-file secret
expect_code 2 orlop sso allow groups --role viewer
for rights in "node" "developer" "viewer --app shop" "developer --app Shop!"; do
    # shellcheck disable=SC2086 # several words
    ! orlop sso allow groups=x --role $rights 2>/dev/null || fail "the rule with $rights was accepted"
done
expect_code 0 orlop sso allow groups=x --role developer --app a --app b
kill -KILL "$(holder scheduler)"
eventually '^groups +x +developer +a,b' orlop sso ls
expect_output 1 "Client ID: +orlop" orlop sso show
expect_code 0 orlop sso disable

NODE_PATH=$modules ORLOP=$ORLOP_BUILD/cli/orlop DASHBOARD=http://127.0.0.1:$ORLOP_HTTP MAX_AGE=$((15 * ${ORLOP_TEST_PATIENCE:-1})) \
    node --test --test-reporter=spec "$test_root/tests/clients/sign_in.js" || fail "sign_in.js"
expect_absent "the audit log" s3cret orlop audit
! grep -r s3cret "$ORLOP_RUN_DIR/logs" || fail "the logs have the secret"
