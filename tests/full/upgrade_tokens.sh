#!/bin/bash
# The tokens, certificates and apps of release 0.4.0 after an upgrade: tokens keep working without an owner, a certificate is
# its name's, and an app can get a deploy token. ORLOP_OLDER: a build directory of that release.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../lib/node.sh"
# shellcheck source=tests/lib/older.sh
. "$(dirname "$0")/../lib/older.sh"
older_version=0.4.0 build_older
unset HTTP_PROXY HTTPS_PROXY ALL_PROXY http_proxy https_proxy all_proxy
export ORLOP_CONFIG_DIR=$test_dir/config ORLOP_HTTP=7380
cd "$test_dir" || exit 1
older() { ORLOP_KEEPER=$ORLOP_OLDER/runtime/keeper/orlop-keeper "$ORLOP_OLDER/cli/orlop" "$@"; }
compose() {
    echo "name: shop
services: {web: {image: busybox, command: [sleep, ${1}d], stop_signal: SIGKILL, cap_add: [$2], deploy: {update_config: {monitor: 1ms}}}}" >compose.yaml
}
expect_code 0 older dev --detach
expect_code 0 older init --address 127.0.0.1
expect_code 0 older image import "$images/busybox.tar" busybox
compose 1 SYS_NICE && expect_code 0 older up
expect_code 0 older context create ann --host 127.0.0.1 --user ann --token "$(older token create --role admin 2>/dev/null)"
token=$(older --context ann token create --api 2>/dev/null) || fail "token create"
expect_code 0 older dev --stop
node_start >/dev/null

status() { curl -s -o /dev/null -w '%{http_code}' -H "Authorization: Bearer $token" "http://127.0.0.1:$ORLOP_HTTP/api/v1/app-list"; }
eventually 200 status
eventually '^\(no owner\) +API token' orlop user ls
eventually '^orlop-' orlop token create --app shop --user ci
expect_code 0 orlop context create ci --host 127.0.0.1 --token "$(orlop token create --app shop --user ci 2>/dev/null)"
compose 2 SYS_NICE && expect_code 0 orlop --context ci up
compose 3 SYS_ADMIN && expect_output 7 "only an administrator" orlop --context ci up
for list in "token ls" "ca ls" audit "app history shop"; do
    # shellcheck disable=SC2086 # several words
    expect_code 0 older --context ann $list
done

expect_output 0 "Tokens without an owner: [1-9]" orlop user revoke ann
expect_code 7 older --context ann app ls
expect "the token without an owner" 200 "$(status)"
