#!/bin/bash
# Files that the real sops has encrypted, deployed by a source with the cluster's key and by `up` with the client's.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/gitea.sh
. "$test_root/tests/lib/gitea.sh"
sops=$("$test_root/tests/lib/conda_install" --path sops)
[ -x "$sops" ] || { echo "SKIP: needs tests/lib/conda_install sops, which needs micromamba"; exit 77; }
plain_path=$PATH
export PATH=${sops%/*}:$PATH SOPS_DISABLE_VERSION_CHECK=1 HOME=$test_dir XDG_CONFIG_HOME=$test_dir/config
test_cleanup() { gitea_stop; }
gitea_start 127.0.0.1
node_start >/dev/null
import busybox
ssh-keygen -q -t ed25519 -N '' -f "$test_dir/own_key"
own=$(cut -d ' ' -f 1,2 "$test_dir/own_key.pub")

# shellcheck disable=SC2016 # it must arrive as it is
password='a$bc #d "e" \ ${F}'
# project RECIPIENTS VERSION
project() {
    cat >compose.yaml <<'YAML'
services:
  web:
    image: busybox
    command: [sleep, 1d]
    stop_signal: SIGKILL
    env_file: secrets.env
    environment: {FROM_DOT_ENV: "${TOKEN}"}
    secrets: [key]
    deploy: {update_config: {monitor: 1ms}}
secrets: {key: {file: key.pem}}
YAML
    printf "PASSWORD='%s'\nVERSION=%s # a comment\n" "$password" "$2" >secrets.env
    printf '\xef\xbb\xbfTOKEN=hush$$x\r\n' >.env
    printf 'line\n\n' >key.pem
    local file
    for file in secrets.env .env key.pem; do sops encrypt --age "$1" --in-place $file || fail "sops encrypt"; done
}
has_values() {
    eventually "^$2\$" variable "$1-web-1" VERSION
    expect "the password" "$password" "$(variable "$1-web-1" PASSWORD)"
    expect "from .env" 'hush$x' "$(variable "$1-web-1" FROM_DOT_ENV)"
    expect "the file" "6c 69 6e 65 0a 0a" "$(orlop -p "$1" exec web cat /run/secrets/key | od -An -tx1 | xargs)"
}

case_source_decrypts_with_the_cluster_key() {
    local recipient web
    recipient=$(orlop source key shop) || fail "source key"
    repository shop && project "$recipient" 1 && push first
    add_approved shop
    has_values shop 1
    expect_output 0 '^FROM_DOT_ENV=hush' orlop -p shop run --rm -T web env </dev/null # the client has no key
    expect_absent "values in the log" 'hush|a\$bc' orlop source logs shop
    web=$(orlop -p shop inspect shop-web-1 --format '{{.Id}}')
    project "$recipient" 1 && push "encrypt the same values again"
    expect_output 0 "the same as" orlop source sync shop
    project "$(orlop source key other)" 2 && push "for another app's key"
    expect_output 3 'not encrypted for the key of .orlop source key shop' orlop source sync shop
    project "$recipient" 2 && echo 'EXTRA=added' >>secrets.env && push "edited without sops"
    expect_output 3 'secrets.env' orlop source sync shop
    expect "the container" "$web" "$(orlop -p shop inspect shop-web-1 --format '{{.Id}}')"
    project "$recipient" 2 && sed -i 's/$/\r/; 1s/^/\xef\xbb\xbf/' secrets.env && push "rotate, and save on Windows"
    expect_code 0 orlop source sync shop
    has_values shop 2
    expect_code 0 orlop source rm shop
    expect "the key outlives the source" "$recipient" "$(orlop source key shop)"
    expect_code 0 orlop -p shop down
}

# shellcheck disable=SC2016 # Compose interpolates these
case_encryption_changes_no_value() {
    local add=(--token "$test_dir/token" --every 1h --replace)
    repository same && project "$(orlop source key same)" 1
    printf '%s\n' '# head' '' 'export A="a\nb \"c\"" # note' 'B=${A}:${TOKEN}' "C='\\n \$x'" 'D = d' 'E=x\ny' F= 'PLAIN=p' >secrets.env
    push plain && add_approved same
    sops encrypt --age "$(orlop source key same)" --in-place secrets.env && push encrypted || fail "sops encrypt"
    expect_output 0 "the same as" orlop source sync same

    printf '%s\n' 'QUOTED="q"' 'DOLLAR=a$$b' 'PLAIN=p' >secrets.env
    sops encrypt --age "$(orlop source key same)" --in-place secrets.env && push fewer || fail "sops encrypt"
    expect_output 0 "taken literally.*: QUOTED, DOLLAR$" orlop source add same "$url" "${add[@]}" --sops-values literal
    eventually '^"q"$' variable same-web-1 QUOTED
    eventually "encrypted values differ" orlop source ls
    expect_output 0 "no new commit" orlop source add same "$url" "${add[@]}"
    expect_output 0 "written as" orlop source add same "$url" "${add[@]}" --sops-values compose
    eventually '^q$' variable same-web-1 QUOTED
    expect_absent "the state" "values differ" orlop source ls
    expect_code 0 orlop -p same down
}

case_key_is_replaced() {
    local old new
    old=$(orlop source key turn)
    repository turn && project "$old" 1 && push first
    add_approved turn
    new=$(orlop source key turn --rotate) && [ "$new" != "$old" ] || fail "source key --rotate"
    expect_output 0 "previous key $old" orlop source key turn
    expect_output 0 "the same as" orlop source sync turn --redeploy
    expect_code 0 orlop source key turn --retire
    expect_output 3 "not encrypted for the key" orlop source sync turn --redeploy
    project "$new" 1 && push "for the new key"
    expect_output 0 "the same as" orlop source sync turn
    expect_code 0 orlop -p turn down
}

case_client_decrypts_with_its_own_key() {
    mkdir "$test_dir/own" && cd "$test_dir/own" && project "$own" 1 || fail "project"
    expect_output 3 ".env is encrypted with SOPS" orlop up
    PATH=$plain_path expect_output 3 "sops" orlop up
    expect_absent "apps" own orlop app ls -q
    export SOPS_AGE_SSH_PRIVATE_KEY_FILE=$test_dir/own_key
    expect_output 0 "took them literally: PASSWORD, VERSION" orlop up
    has_values own 1
    ORLOP_SOPS_VALUES=literal expect_output 0 "VERSION: .1 # a comment" orlop config
    expect_code 0 orlop -p own down
}

case_ciphertext_is_never_a_value() {
    mkdir "$test_dir/pasted" && cd "$test_dir/pasted" && project "$own" 1 || fail "project"
    rm .env
    local value
    value=$(sed -n 's/^PASSWORD=//p' secrets.env)
    echo "PASSWORD=$value" >secrets.env
    echo 'services: {web: {image: busybox, env_file: secrets.env}}' >compose.yaml
    expect_output 3 "encrypted" orlop up
    echo "services: {web: {image: busybox, environment: {PASSWORD: '$value'}}}" >compose.yaml
    expect_output 3 "ciphertext" orlop up
    echo 'services: {web: {build: {secrets: [key], dockerfile_inline: FROM busybox}}}
secrets: {key: {file: key.pem}}' >compose.yaml
    expect_output 3 "build secret is not decrypted" orlop build
    expect_absent "apps" pasted orlop app ls -q
}

case_key_is_in_the_backup() {
    local recipient
    expect_code 0 orlop source key shop
    recipient=$(orlop source key shop --rotate)
    expect_code 0 orlop backup state --unencrypted "$test_dir/state.backup"
    node_stop >/dev/null
    rm -rf "$ORLOP_STATE_DIR"
    node_start >/dev/null
    expect_code 0 orlop restore --cluster --from "$test_dir/state.backup" --yes
    expect "the key" "$recipient" "$(orlop source key shop)"
}

run_cases "$@"
