#!/bin/bash
# `app history` names the secrets and configs that changed, and `app rollback` warns when it restores their earlier values.
. "$(dirname "$0")/../../lib/node.sh"
node_start
import busybox
cd "$test_dir" || exit 1
cat >compose.yaml <<'YAML'
name: a
services:
  db: {image: busybox, command: [sleep, "100000"], stop_grace_period: 0s, secrets: [password, constant], configs: [settings]}
secrets: {password: {file: password}, constant: {file: constant}}
configs: {settings: {file: settings}}
YAML
warned() { sed -n 's/.*restores an earlier value of \([^;]*\);.*/\1/p' <<<"$out" | paste -sd,; }
no_values() { [[ $out != *sesame* ]] || fail "a value is printed: $out"; }

echo sesame1 | tee password constant >settings
expect_code 0 orlop up
echo sesame2 | tee password >settings
expect_code 0 orlop up
expect_code 0 orlop app history
expect_match "history" "^2 .* secret password changed, config settings changed$" "$out"
no_values

expect_code 0 orlop app rollback
expect "warnings" "secret password,config settings" "$(warned)"
no_values
expect "the restored secret" sesame1 "$(orlop exec -T db cat /run/secrets/password </dev/null)"
expect_code 0 orlop app rollback --to 1
expect_empty "warnings when no value changes" warned

expect_code 0 orlop snapshot create --name before
expect_code 0 orlop up
expect_code 0 orlop app rollback --snapshot before
expect "warnings with a snapshot" "secret password,config settings" "$(warned)"
