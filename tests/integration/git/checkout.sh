#!/bin/bash
# Real repositories as sources: writable relative mounts, everything that `source add` has to tell, and what an app does not use.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/gitea.sh
. "$test_root/tests/lib/gitea.sh"
# shellcheck source=tests/lib/registry.sh
. "$test_root/tests/lib/registry.sh"
test_cleanup() {
    gitea_stop
    registry_stop_all
}
registry_start registry 5000
registry_put registry 5000 "oci-archive:$images/busybox.tar" busybox:1
gitea_start 127.0.0.1
ORLOP_TEST_PAUSE_MS=1 node_start >/dev/null

# compose VERSION [KEYS [MORE]]
compose() {
    cat >compose.yaml <<YAML
x-web: &web {image: "localhost:5000/busybox:1", command: [sleep, 1d], stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}}
services:
  web: {<<: *web, environment: {VERSION: "$1"}, ${2-}}
${3-}
YAML
}
add() { orlop source add "$1" "$url" --token "$test_dir/token" --every 1h "${@:2}"; }
start() { push first && expect_code 0 add "$@" && said=$out && expect_code 0 orlop source sync --wait "$1"; }
deploy() { push "${2-next}" && expect_code 0 orlop source sync --wait "$1"; }
finish() { expect_code 0 orlop source rm "$1" && expect_code 0 orlop -p "$1" down -v; }
last() { orlop source ls --format json 2>/dev/null | jq -cr --arg app "$1" ".[] | select(.app == \$app) | .last | $2"; }
# inside APP COMMAND [SERVICE]: the output, on one line
inside() { orlop -p "$1" exec -T "${3-web}" sh -c "$2" </dev/null 2>&1 | paste -sd ' '; }
container() { orlop -p "$1" ps -q "$2"; }
lfs_pointer() { printf 'version https://git-lfs.github.com/spec/v1\noid sha256:%064d\nsize 1\n' 0; }

case_data_survives_every_commit() {
    repository data
    local mounts='user: "1000:1000", volumes: ["./data:/data", "./data/db:/db", "${PWD}/my files:/files"]'
    local reader='  reader: {<<: *web, volumes: ["./data/db:/db:ro"]}'
    compose 1 "$mounts" "$reader" && start data
    expect_match "the note" "^./data: kept in the volume data_checkout-data$" "$said"
    expect_code 0 inside data 'echo one >/data/file && echo row >/db/table && echo two >/files/file' # as the service's user
    expect "nested mounts" "row" "$(inside data 'cat /data/db/table')"
    expect "another service" "row" "$(inside data 'cat /db/table' reader)"
    expect_output 0 "data_checkout-data" orlop data ls

    compose 2 "$mounts" "$reader" && deploy data
    expect "after a commit" "2 one row two" "$(inside data 'echo $VERSION; cat /data/file /db/table /files/file')"
    expect_code 0 orlop snapshot create data --name first
    inside data 'echo later >/db/table'
    expect_code 0 orlop restore data --from first -y
    eventually "^row$" inside data 'cat /db/table'
    expect_output 0 "^one$" orlop -p data run --rm -T web cat /data/file </dev/null

    compose 3 'volumes: [".:/app"]' && push "the whole directory"
    expect_output 3 "data of ./data is in the volume data_checkout-data, which a mount of . would not have" orlop source sync data
    finish data
}

case_files_follow_the_commit() {
    repository files
    mkdir -p conf/old && echo 1 | tee conf/{followed,edited,both,deleted,old/dropped,dropped-edited} single.conf >/dev/null
    ln -s followed conf/link && echo 'echo runs' >conf/script && chmod +x conf/script
    local mounts='volumes: ["./conf:/conf", "./single.conf:/single.conf"]' other='  other: {<<: *web, volumes: ["./other:/other"]}'
    compose 1 "$mounts" "$other" && start files
    expect "the first commit" "1 1 runs" "$(inside files 'cat /conf/link /single.conf; /conf/script')"
    inside files 'cd /conf; echo app | tee edited both dropped-edited added >/dev/null; rm deleted'

    local web untouched
    web=$(container files web) untouched=$(container files other)
    echo unrelated >README && deploy files
    expect "a commit that changes none of its files" "$web" "$(container files web)"

    echo 2 | tee conf/{followed,new} single.conf >/dev/null && git rm -qr conf/old conf/dropped-edited && deploy files
    expect "the commit's files" "2 2 2" "$(inside files 'cat /conf/followed /conf/new /single.conf')"
    expect "the app's files" "app app app app" "$(inside files 'cd /conf; cat edited both dropped-edited added')"
    expect "the names" "added both dropped-edited edited followed link new script" "$(inside files 'ls /conf')"
    expect "the other service" "$untouched" "$(container files other)"
    expect_absent "problems" "files_displaced|unused versions" orlop status

    echo 3 >conf/both && deploy files "changes what the app has changed"
    expect "both versions" "app 3" "$(inside files 'cat /conf/both /conf/both.orlop-*')"
    eventually "both the app and a commit have changed.*files_checkout-conf/_data/checkout/conf/both.orlop-" orlop status
    expect_code 0 orlop app rollback files
    eventually "^app 3 1$" inside files 'cat /conf/both /conf/both.orlop-*'
    finish files
}

case_an_app_cannot_redirect_the_update() {
    repository links
    mkdir -p conf/sub "$test_dir/outside" && echo 1 | tee conf/{file,sub/file} >/dev/null
    compose 1 'volumes: ["./conf:/conf"]' && start links
    inside links "cd /conf; rm -r sub file; ln -s $test_dir/outside sub; ln -s $test_dir/outside/file file"
    echo 2 | tee conf/{file,sub/file} >/dev/null && deploy links
    expect "the commit's files" "2 2" "$(inside links 'cat /conf/file.orlop-* /conf/sub/file')"
    expect_empty "the links' target" ls -A "$test_dir/outside"
    finish links
}

case_data_of_a_real_checkout_is_not_left_behind() {
    repository moved
    compose 1 'volumes: ["./data:/data"]' && expect_code 0 orlop up -d && push first
    expect_output 3 "has its data at /data in the node's $PWD/data" add moved
    compose 2 "volumes: ['$PWD/data:/data']" && deploy moved
    finish moved
}

case_add_tells_everything_at_once() {
    repository needs
    echo 'FROM localhost:5000/busybox:1' >Dockerfile && touch settings.yml
    compose '${FIRST:?}-${SECOND}' 'cap_add: [SYS_NICE], env_file: web.env, secrets: [key], volumes: ["./settings.yml:/s:ro"]' \
        $'  built: {<<: *web, image: own, build: ., ports: ["${PORT:?}:80"]}\nsecrets: {key: {file: keys/key}}'
    push first
    expect_code 3 add needs
    local pattern
    for pattern in "3 variables are not set.*: FIRST SECOND PORT" "env set --path web.env" "env set --path keys/key" "replace and --build" \
        "SYS_NICE in web" "orlop -p needs env set FIRST=... SECOND=... PORT=...$" "orlop source sync needs --approve $commit"; do
        expect_match "the first response" "$pattern" "$out"
    done
    expect "as data" '[["FIRST","SECOND","PORT"],true,5]' "$(last needs '[.missing_variables, .needs_approval, (.errors | length)]')"

    expect_code 0 orlop -p needs env set FIRST=a SECOND=b PORT=8081
    expect_code 0 orlop -p needs env set --path web.env <<<"A=1"
    expect_code 0 orlop -p needs env set --path keys/key <<<"key"
    expect_output 3 "rejected: only an administrator can allow: .*SYS_NICE" add needs --replace --build

    echo "-- on a terminal"
    answer() { script -qec "'$ORLOP_BUILD/cli/orlop' source add needs $url --token '$test_dir/token' --replace --build" /dev/null <<<"$1"; }
    expect_output 3 "approve commit ${commit:0:7} now" answer n
    type_token() { script -qec "'$ORLOP_BUILD/cli/orlop' source add needs $url --token - --replace --build" /dev/null <<<"$(cat "$test_dir/token")"$'\nn'; }
    expect_output 3 "Access token: " type_token
    expect_match "with the typed token" "approve commit ${commit:0:7} now" "$out"
    expect_output 0 "written as revision 1" answer y

    cp compose.yaml "$test_dir/needs.yaml" && compose 1 'volumes: ["~/data:/data"]' && push home
    expect_output 3 "variable HOME is not set" orlop source sync needs
    cp "$test_dir/needs.yaml" compose.yaml

    echo "-- what a build prints is not its error"
    printf 'FROM localhost:5000/busybox:1\nRUN echo "orlop: decoy.yml: Error: decoy" | tr d D; false\n' >Dockerfile && push broken
    expect_output 3 "rejected: own: Dockerfile:2: RUN" orlop source sync needs
    finish needs
}

case_up_in_a_clone_does_not_hide_the_data() {
    repository clone && compose 1 'volumes: ["./data:/data"]' && start clone
    inside clone 'echo precious >/data/file'
    expect_absent "the advice of a restart" "orlop up" sh -c "'$ORLOP_BUILD/cli/orlop' -p clone restart 2>&1"
    expect_output 1 "data-loss: web leaves its data behind in volume clone_checkout-data" orlop -p clone up

    echo "-- the mount that it suggests has the data, with up and with the source"
    compose 2 "volumes: [$(sed -n 's/.*, or mount //p' <<<"$out")]" "volumes: {checkout-data: {}}"
    expect_code 0 orlop -p clone up
    expect "the data" precious "$(inside clone 'cat /data/file')"
    compose 3 'volumes: ["./data:/data"]' && deploy clone
    expect "the data after the next commit" precious "$(inside clone 'cat /data/file')"

    expect_code 0 orlop -p clone down
    expect_code 0 orlop source resume clone
    expect_code 0 orlop source sync clone --wait
    expect "the data after down" precious "$(inside clone 'cat /data/file')"
    finish clone
}

case_variables_take_the_place_of_dot_env() {
    repository dotenv && compose 1 'env_file: .env' && push first
    expect_output 3 "is not in the repository.*orlop -p dotenv env import .env" add dotenv
    echo A=1 >"$test_dir/.env"
    expect_code 0 orlop -p dotenv env import "$test_dir/.env"
    expect_code 0 orlop source sync dotenv --redeploy
    finish dotenv
}

case_defects_of_credentials_are_named() {
    repository keys && compose 1 && push first && cd "$test_dir" || exit 1
    ssh-keygen -q -t ed25519 -N '' -f key && ssh-keygen -q -t ed25519 -N 'seven green doors' -f locked
    gitea_api POST repos/team/keys/keys "$(jq -n --arg key "$(<key.pub)" '{title: "key", key: $key, read_only: true}')" >/dev/null
    login() { orlop source add keys ssh://git@127.0.0.1:2222/team/keys.git --every 1h --replace "$@"; }

    ssh-keygen -lf gitea/host_key.pub >fingerprint
    expect_output 2 "locked has a passphrase" login --ssh-key locked --known-hosts fingerprint
    expect_match "the second defect" "fingerprint has a fingerprint, not a key" "$out"
    expect_output 2 "key.pub is a public key" login --ssh-key key.pub
    head -n 3 key >short && expect_output 2 "short is cut off" login --ssh-key short
    echo "other.example $(<gitea/host_key.pub)" >other
    expect_output 1 "no SSH host key for .127.0.0.1.:2222" login --ssh-key key --known-hosts other

    sed 's/^/    /; s/$/ /' key >indented && expect_code 0 login --ssh-key indented --known-hosts gitea/host_key.pub
    paste -sd ' ' key >joined && expect_code 0 login --ssh-key joined
    echo wrong >wrong && expect_output 1 "refused the token" orlop source add keys "$url" --replace --token wrong
    finish keys
}

case_what_the_app_does_not_use_causes_no_failure() {
    repository before && mkdir deploy docs
    echo '*.bin filter=lfs' >.gitattributes && lfs_pointer | tee docs/large.bin >deploy/model.bin
    git update-index --add --cacheinfo "160000,$(printf '%040d' 1),vendor/private"
    printf '[submodule "private"]\npath = vendor/private\nurl = ../absent.git\n' >.gitmodules && mkdir -p vendor/private
    (cd deploy && compose 1) && push first
    gitea_api PATCH repos/team/before '{"name": "unused"}' >/dev/null # the old URL is a redirect now
    git remote set-url origin "$(git remote get-url origin | sed s/before/unused/)"
    start unused --path deploy --build

    rejected() { (cd deploy && compose 2 "$3" "${4-}") && push uses && expect_output "$1" "$2" orlop source sync unused; }
    rejected 3 "uses deploy/model.bin, but files in Git LFS" 'volumes: ["./model.bin:/model:ro"]'
    rejected 3 "uses docs/large.bin, but files in Git LFS" 'secrets: [key]' 'secrets: {key: {file: ../docs/large.bin}}'
    echo 'FROM localhost:5000/busybox:1' >deploy/Dockerfile
    rejected 3 "model.bin.*add it to .dockerignore" 'image: own, build: .'
    echo '*.bin' >deploy/.dockerignore && deploy unused
    rejected 1 "cannot fetch the submodule vendor/private: git: " 'volumes: ["../vendor:/vendor:ro"]'
    finish unused
}

case_a_service_whose_inputs_are_unchanged_keeps_its_image() {
    repository kept && mkdir web api
    printf 'FROM localhost:5000/busybox:1\nRUN head -c 8 /dev/urandom >/random\nCOPY . /app\n' | tee web/Dockerfile >api/Dockerfile
    compose 1 'image: kept-web, build: web' '  api: {<<: *web, image: kept-api, build: api}' && start kept --build
    local web api
    web=$(container kept web) api=$(container kept api)
    eventually "^freed" orlop image prune --builds -f

    echo changed >api/file && deploy kept
    expect_match "the log" "kept-web: kept, because its inputs have not changed" "$out"
    expect "web" "$web" "$(container kept web)"
    [ "$api" != "$(container kept api)" ] || fail "api was not replaced"

    registry_put registry 5000 "oci-archive:$images/nginx.tar" busybox:1
    expect_code 0 orlop pull localhost:5000/busybox:1
    registry_put registry 5000 "oci-archive:$images/busybox.tar" busybox:1
    push "after a new base image" && expect_output 0 "kept-web: built" orlop source sync kept
    expect_code 0 orlop pull localhost:5000/busybox:1
    finish kept
}

run_cases "$@"
