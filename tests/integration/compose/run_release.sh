#!/bin/bash
# When `run` uses the Compose files, and when the accepted release. git/releases.sh has the cases with a source.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
node_start
import busybox
mkdir "$test_dir"/{own,other,empty}
tee "$test_dir/own/compose.yaml" >"$test_dir/other/compose.yaml" <<'YAML'
x-box: &box {image: busybox, stop_signal: SIGKILL, command: [sleep, 1d], deploy: {update_config: {monitor: 1ms}}}
services:
  db: {<<: *box, environment: {V: "${DB:-1}"}, volumes: ["data:/data"]}
  migrate: {<<: *box, command: [sh, -c, "echo ran >>/data/runs; ${MIGRATE:-true}"], volumes: ["data:/data"], depends_on: [db]}
  web:
    <<: *box
    environment: {V: "${WEB:-1}", KEPT: kept, GONE: there}
    secrets: [key]
    depends_on: {db: {condition: service_started}, migrate: {condition: service_completed_successfully}}
  tool: {<<: *box, profiles: [tools], depends_on: [db]}
volumes: {data: {}}
secrets: {key: {environment: KEY}}
YAML
export KEY=key1

enter() { cd "$test_dir/$1" || fail "cd $1"; }
deploy() {
    export COMPOSE_PROJECT_NAME=$1
    enter own
    expect_code 0 orlop up
}
run() { orlop run --rm -T "$@" </dev/null; }
# shellcheck disable=SC2120 # expect_output passes the options
show() { run "$@" web sh -c 'echo "web $V $(cat /run/secrets/key)"'; }
inside() { orlop exec -T "$1" sh -c "$2" </dev/null; }
fingerprint() { echo "revision $(orlop app history "$COMPOSE_PROJECT_NAME" --format json | jq '.[0].revision'), migrations $(inside db 'wc -l </data/runs')"; }

case_without_a_checkout() {
    deploy bare
    enter empty
    expect "the release" "web 1 key1" "$(KEY=other show 2>&1)"
    echo here >note && echo FILE=file >vars
    expect "options" "2 kept unset file 1000 /tmp here ran" "$(run -e V=2 -e GONE --env-from-file vars -u 1000 -w /tmp -v ./note:/note \
        -v data:/data web sh -c 'echo $V $KEPT ${GONE-unset} $FILE $(id -u) $(pwd) $(cat /note /data/runs)')"
    expect "an entrypoint" x "$(run --entrypoint 'echo x' web)"
    expect_output 0 "^CapEff:.0+1$" run --cap-drop ALL --cap-add CHOWN web grep CapEff /proc/self/status
    expect_code 0 orlop run -d --name server -l a=b -p 127.0.0.1:8091:80 web httpd -f -h /run/secrets
    eventually key1 curl -s --noproxy '*' http://127.0.0.1:8091/key
    expect_output 2 "^orlop: -v /o:here: " run -v /o:here web true
    expect_code 5 run tool true
    expect_code 5 orlop -p missing run web true
    expect_code 3 run --from-file web true

    expect_code 0 orlop stop
    expect_code 0 run web nslookup -type=a db.
    expect "after starting db" "revision 1, migrations 1" "$(fingerprint)"
}

case_another_checkout() {
    deploy foreign
    enter other
    export DB=2 WEB=2 KEY=key2
    expect_output 0 "^web 1 key1" show
    expect_match "the notice" "accepted release" "$out"
    expect_output 0 "^web 2 key2" show --from-file
    expect_output 0 "warning: running tool" run tool true
    enter own
    expect_output 0 "^1$" unshare --uts sh -c 'hostname laptop && "$0" run --rm -T web sh -c "echo \$V"' "$ORLOP_BUILD/cli/orlop" </dev/null
    expect "the app" "revision 1, migrations 1" "$(fingerprint)"

    enter other
    expect_code 0 orlop up --no-deps web
    expect_output 0 "accepted release" show
    expect "db after a partial deployment" 1 "$(inside db 'echo $V')"
    DB=1 expect_code 0 orlop up
    WEB=3 expect_output 0 "^web 3" show --no-deps
}

# Such an app has no paths of Compose files, like one that a deploy token has deployed.
case_app_that_only_run_has_deployed() {
    export COMPOSE_PROJECT_NAME=tools
    enter own
    expect_code 0 run tool true
    DB=2 expect_code 0 run tool true
    enter other
    DB=3 expect_code 0 run tool true
    expect "the database" 2 "$(inside db 'echo $V')"
}

case_local_development() {
    deploy local
    expect_code 0 orlop scale web=2
    DB=2 WEB=2 KEY=key2 expect_output 0 "^web 2 key2" show
    expect_match "the announcement" "warning: db is unavailable" "$out"
    expect "the dependency" 2 "$(inside db 'echo $V')"
    expect_absent "the service's own containers" 'web|secret' orlop app diff local
    expect_code 3 orlop --env-file missing run web true
}

case_rejected_release() {
    deploy rejected
    export MIGRATE=false WEB=2 KEY=key2
    expect_code 6 orlop up
    expect_code 0 orlop up db
    local before
    before=$(fingerprint)
    expect_output 0 "warning: .* was rejected" show
    enter empty
    expect_output 0 "^web 1 key1" show
    expect "the app" "$before" "$(fingerprint)"
}

case_rolled_back_release() {
    deploy back
    export WEB=2
    expect_code 0 orlop up
    expect_code 0 orlop app rollback back --all
    expect_output 0 "^web 1 key1" show
}
run_cases "$@"
