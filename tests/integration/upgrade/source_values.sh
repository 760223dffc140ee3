#!/bin/bash
# A source that release 0.5.0 has added keeps its literal encrypted values until its owner opts in, and a new client works with
# that release. ORLOP_OLDER: a build directory of it.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/gitea.sh
. "$test_root/tests/lib/gitea.sh"
# shellcheck source=tests/lib/older.sh
. "$test_root/tests/lib/older.sh"
older_version=0.5.0 build_older
sops=$("$test_root/tests/lib/conda_install" --path sops)
[ -x "$sops" ] || { echo "SKIP: needs tests/lib/conda_install sops, which needs micromamba"; exit 77; }
export PATH=${sops%/*}:$PATH SOPS_DISABLE_VERSION_CHECK=1
test_cleanup() { gitea_stop; }
gitea_start 127.0.0.1
ORLOP_BUILD=$ORLOP_OLDER node_start >/dev/null
import busybox
add() { orlop source add shop "$url" --token "$test_dir/token" --every 1h --replace "$@"; }

echo "== a new client and an old scheduler"
repository shop
echo 'services: {web: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, restart: always, env_file: web.env}}' >compose.yaml
echo 'A="quoted"' >web.env
expect_code 0 orlop -p plain up
recipient=$(orlop source key shop)
sops encrypt --age "$recipient" --in-place web.env && push first || fail "sops encrypt"
add_approved shop
eventually '^"quoted"$' variable shop-web-1 A
expect_output 1 "upgrade them all first" orlop -p shop env set B=1
expect_output 1 "upgrade them all first" orlop source key shop --rotate
expect_output 1 "upgrade them all first" add --sops-values compose

echo "== after the upgrade"
ORLOP_BUILD=$ORLOP_OLDER node_stop >/dev/null
node_start >/dev/null
eventually Saved orlop -p shop env set B=1
eventually '^"quoted"$' variable shop-web-1 A
expect "the key" "$recipient" "$(orlop source key shop)"
expect_code 0 add
push second
expect_output 0 "the same as" orlop source sync shop
expect_output 0 "taken literally.*: A$" orlop source logs shop
eventually "encrypted values differ" orlop source ls
expect_output 0 "written as" add --sops-values compose
eventually '^quoted$' variable shop-web-1 A
