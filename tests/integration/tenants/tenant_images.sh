#!/bin/bash
# A tenant's own images and project files, and the list of all problems of its Compose file. The user talks to a follower.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 3
cd "$test_dir" || exit 1
export ORLOP_CONFIG_DIR=$test_dir/config
follower=$(($(leader) % 3 + 1))
admin() { on "$follower" orlop --context default "$@" </dev/null; }
acme() { on "$follower" orlop --context acme -p site "$@" </dev/null; }
other() { on "$follower" orlop --context other -p site "$@" </dev/null; }
idle='command: [sleep, 1d], stop_signal: SIGKILL, cpus: 0.1, mem_limit: 32m'

for tenant in acme other; do
    expect_code 0 admin tenant create $tenant --isolation container --cpus 1 --memory 256m
    expect_code 0 admin context create $tenant --host "$(address "$follower")" --token "$(admin token create --tenant $tenant 2>/dev/null)"
done
# rootfs NAME: an archive whose /owner has NAME.
rootfs() {
    mkdir -p "$1/bin" && cp /bin/busybox "$1/bin" && echo "$1" >"$1/owner"
    for program in sh sleep cat; do ln -sf busybox "$1/bin/$program"; done
    tar -C "$1" -cf "$1.tar" .
}
for name in acme other shared; do rootfs $name; done

case_the_same_name_is_each_tenants_own_image() {
    expect_code 0 admin image import shared.tar app
    expect_output 0 '^app:latest ' acme image import acme.tar app
    expect_code 0 admin --tenant other image import other.tar app
    echo "services: {web: {image: app, $idle, deploy: {mode: global}}}" >compose.yaml
    for tenant in acme other; do
        expect_code 0 $tenant up
        for replica in $($tenant ps -q); do expect "$tenant's image" $tenant "$($tenant exec -T "$replica" cat /owner)"; done
        expect "$tenant's list" app:latest "$($tenant image ls --format '{{.Name}}')"
    done
    expect_output 0 'tenant.invalid/docker.io/library/app:acme.latest' admin image ls
    expect_code 0 other down
}

case_another_tenant_cannot_use_or_remove_it() {
    local digest
    digest=$(acme image import -q acme.tar registry.test:5000/team/secret:v1) || fail "import"
    expect_output 0 '^registry.test:5000/team/secret:v1 ' acme image ls
    for name in registry.test:5000/team/secret:v1 tenant.invalid/registry.test__5000/team/secret:acme.v1 "app@$digest" "$digest" "${digest:7:12}"; do
        echo "services: {web: {image: '$name', pull_policy: never, $idle}}" >foreign.yaml
        expect_output 3 'no such image' other -f foreign.yaml up
        expect_code 5 other image rm "$name"
    done
    expect_code 0 acme image rm registry.test:5000/team/secret:v1
}

case_bad_imports_leave_nothing() {
    echo text >text
    expect_output 1 'needs a name' acme image import acme.tar
    expect_output 1 'not a valid name' acme image import acme.tar tenant.invalid/docker.io/library/app:other.latest
    expect_output 1 'not a valid name' acme image import acme.tar 'A B'
    expect_code 1 acme image import text broken
    expect_code 0 admin tenant create small --isolation container --disk 1m
    expect_output 1 'disk quota' admin --tenant small image import acme.tar app
    expect_code 0 admin tenant rm small
    expect "the list" app:latest "$(acme image ls --format '{{.Name}}')"
}

case_project_files_are_sent() {
    echo first >site.conf
    echo "services: {web: {image: app, $idle, volumes: ['./site.conf:/site.conf:ro']}}" >compose.yaml
    expect_code 0 acme up
    expect "the file" first "$(acme exec -T web cat /site.conf)"
    expect_output 0 'nothing changed' acme up
    echo second >site.conf
    expect_code 0 admin --tenant acme -p site up
    expect "the changed file" second "$(acme exec -T web cat /site.conf)"
}

case_all_problems_at_once() {
    cat >bad.yaml <<'YAML'
services:
  api: {build: ., cpus: 0.1, mem_limit: 32m, ports: ["80:80"]}
  web:
    image: app
    privileged: true
    volumes: [./site.conf:/site.conf:ro, /etc:/host]
YAML
    echo 'FROM scratch' >Dockerfile
    acme -f bad.yaml up >output 2>&1 && fail "it was deployed"
    for problem in 'has 6 problems' 'api: a tenant cannot build' 'api: .*below 1024' 'bad.yaml:[34]:.* web: .*a bind mount' 'web: .*privileged' \
        'web: .*requires .cpus' 'web: .*requires .mem_limit'; do
        expect_match "the output" "$problem" "$(<output)"
    done
}

case_it_survives_a_prune_and_the_loss_of_its_node() {
    local survivor=$((follower % 3 + 1))
    echo "services: {web: {image: app, $idle, deploy: {mode: global}}}" >compose.yaml
    expect_code 0 acme up
    expect_code 0 admin image prune --force
    machine_kill "$follower"
    eventually "^m$follower +down" on $survivor orlop --context default node ls
    expect "the image" acme "$(on $survivor orlop --context default --tenant acme -p site run --rm -T web cat /owner </dev/null)"
    machine_boot "$follower"
    wait_until 60 cluster_is 3 3 || fail "the node does not return"
}

case_tenant_rm_names_all_leftovers() {
    expect_code 0 acme network create spare
    expect_output 1 'still has' admin tenant rm acme
    for leftover in 'apps .*: site$' 'networks .* spare' 'images .* app:latest'; do expect_match "the leftovers" "$leftover" "$out"; done
    expect_code 0 acme down
    expect_code 0 acme network rm spare
    expect_output 1 'has images' admin tenant rm acme
    # shellcheck disable=SC2046 # several names
    expect_code 0 acme image rm $(acme image ls --format '{{.Name}}')
    wait_until 60 admin tenant rm acme || fail "something is left: $(admin tenant rm acme 2>&1)"
    expect_absent "the administrator's list" :acme. admin image ls
}

run_cases "$@"
