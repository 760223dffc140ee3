#!/bin/bash
# `status` names a scheduler that lacks sops, as long as a source needs it and before that scheduler is elected.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/gitea.sh
. "$test_root/tests/lib/gitea.sh"
sops=$("$test_root/tests/lib/conda_install" --path sops)
[ -x "$sops" ] || { echo "SKIP: needs tests/lib/conda_install sops, which needs micromamba"; exit 77; }
export PATH=${sops%/*}:$PATH SOPS_DISABLE_VERSION_CHECK=1 HOME=$test_dir
test_cleanup() { gitea_stop; }
cluster_new 3
gitea_start "$(address 254)"
follower=$(($(leader) % 3 + 1))
ask() { on 1 orlop "$@" </dev/null; }
missing() { ask status --format json | jq -r '.problems[] | select(.code == "scheduler.program_missing") | "\(.node): \(.text); \(.remedy)"'; }
encrypt() { echo TOKEN=hush >.env && sops encrypt --age "$(ask source key shop)" --in-place .env && push encrypted; }

expect_code 0 ask image import "$images/busybox.tar" busybox
for program in $(type -ap sops | xargs realpath | sort -u); do expect_code 0 on "$follower" mount --bind /dev/null "$program"; done
repository shop
echo 'services: {web: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, environment: {TOKEN: "${TOKEN}"}}}' >compose.yaml
encrypt || fail "sops encrypt"
ask source add shop "$url" --token "$test_dir/token" --every 1h >/dev/null 2>&1 # the image needs approval
expect_code 0 ask source sync shop --approve "$commit"
eventually "^m$follower: .*sops is not installed.*; on m$follower: .*getsops" missing
expect "the number of problems" 1 "$(missing | wc -l)"

echo "== no commit needs it any more"
echo TOKEN=hush >.env && push plain
expect_code 0 ask source sync shop
eventually '^$' missing

echo "== it is needed again, and then installed"
encrypt || fail "sops encrypt"
expect_code 0 ask source sync shop
eventually "^m$follower: " missing
expect_code 0 on "$follower" umount "$sops"
eventually '^$' missing
