#!/bin/bash
# `app history` names the secrets and configs that changed, and `app rollback --all` and `restore` name the secrets that go back.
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
warned() { sed -n 's/.*\(secret [^ ]*\) gets an earlier value.*/\1/p' <<<"$out" | paste -sd,; }
no_values() { [[ $out != *sesame* ]] || fail "a value is printed: $out"; }

echo sesame1 | tee password constant >settings
expect_code 0 orlop up
echo sesame2 | tee password >settings
expect_code 0 orlop up
expect_code 0 orlop app history
expect_match "history" "^2 .* secret password changed, config settings changed$" "$out"
no_values

expect_code 0 orlop app rollback --all
expect "warnings" "secret password" "$(warned)"
no_values
expect "the restored secret" sesame1 "$(orlop exec -T db cat /run/secrets/password </dev/null)"
expect "the restored config" sesame1 "$(orlop exec -T db cat /settings </dev/null)"
expect_code 0 orlop app rollback --all --to 1
expect_empty "warnings when no value changes" warned

expect_code 0 orlop snapshot create --name before
expect_code 0 orlop up
expect_code 0 orlop restore --from before --no-snapshot --yes --allow old-credential:password
expect "warnings with a snapshot" "secret password" "$(warned)"

echo "== a restore or rollback of one service leaves the secrets, configs and volumes of the others"
# This part alternates between two values of each secret, and between two volumes.
deploy() { # VERSION SHARED-SECRET [EXIT-CODE SERVICE]
    V=$1 SHARED=$2 expect_code "${3-0}" orlop -p b -f - up --allow old-credential --allow data-loss:web "${@:4}" <<'YAML'
x-idle: &idle {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}}
services:
  db: {<<: *idle, secrets: [shared, db]}
  web:
    <<: *idle
    command: ["${WEB_SHELL-sh}", -c, "! test -e /files/revoked-$$(cat /run/secrets/shared) && exec sleep 1d"]
    healthcheck: {test: [CMD, pidof, sleep], interval: 200ms, start_period: 10m} # or the update can succeed before the exit
    secrets: [shared, web]
    configs: [web]
    volumes: ["files:/files"]
secrets: {shared: {environment: SHARED}, db: {environment: V}, web: {environment: V}}
configs: {web: {environment: V}}
volumes: {files: {name: "files$V"}}
YAML
}
restore_db() { orlop restore b db --from first --allow old-credential "$@"; }
only_db_is_reverted() {
    expect "warnings" "secret db" "$(warned)"
    expect "db's secret" 1 "$(orlop -p b exec -T db cat /run/secrets/db </dev/null)"
    expect_absent "the new revision" 'web|files' orlop app diff b
}
deploy 1 same
expect_code 0 orlop -p b snapshot create --name first
deploy 2 same
expect_code 0 orlop app rollback --all b db
only_db_is_reverted
deploy 2 same
expect_absent "the plan" "secret web" restore_db --dry-run
expect_code 0 restore_db --yes
only_db_is_reverted
deploy 2 other
orlop restore b --accept >/dev/null 2>&1 # the restore may be over already
expect_output 0 "web restarts with the earlier value of secret shared" restore_db --yes
expect_match "the plan" "services to restart: db web" "$out"
expect_absent "the plan" "not rolled back" echo "$out"
expect "web's secret" same "$(orlop -p b exec -T web cat /run/secrets/shared </dev/null)"

echo "== the command fails if a service cannot run with the shared secret's earlier value"
orlop restore b --accept >/dev/null 2>&1
deploy 2 other
expect_code 0 orlop -p b exec -T web touch /files/revoked-same </dev/null
expect_output 6 web orlop app rollback --all b db
expect_output 6 web orlop app rollback --all b db --to "$(sed -n 's/.* restores revision //p' <<<"$out")"
deploy 2 other
deploy 2 same 6 db
deploy 2 same 6 db # a retry, as in a CI job
deploy 2 other
deploy 2 same 0 --detach db # like a client that was killed
deploy 2 same 6 db
deploy 2 other
expect_output 6 "the data is restored" restore_db --yes
expect "db's secret after web's failure" 1 "$(orlop -p b exec -T db cat /run/secrets/db </dev/null)"
orlop restore b --accept >/dev/null 2>&1
expect_output 6 "the data is restored" restore_db --yes

echo "== another service's failed update fails nothing if the shared secret is unchanged"
orlop restore b --accept >/dev/null 2>&1
deploy 2 other
WEB_SHELL=false deploy 2 other 6
WEB_SHELL=false deploy 2 other 0 db

echo "== a stopped service that shares the secret stays stopped, and fails nothing"
deploy 2 other
expect_code 0 orlop -p b stop web
deploy 2 third 0 db
expect_code 0 orlop app rollback --all b db
expect_code 0 restore_db --yes
expect_empty "web's containers" orlop -p b ps -q web
