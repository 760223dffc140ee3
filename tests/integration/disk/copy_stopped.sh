#!/bin/bash
# `orlop cp` sees the mounts of a container that is not running. docker/docker_engine.sh compares `docker cp` with Docker's.
# shellcheck disable=SC2154 # variables of tests/lib
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 2
orlop() { on 1 orlop "$@"; }
for n in 1 2; do expect_code 0 on $n orlop image import "$images/busybox.tar" busybox; done

# project SETTINGS [MORE]: enters a new project with the service `app`, and writes the file `note`. The client is on m1
# and the container on m2, unless $node says otherwise: a bind mount needs the client's node.
project() {
    mkdir -p "$test_dir/${FUNCNAME[1]}" && cd "$test_dir/${FUNCNAME[1]}" || exit 1
    echo note >note
    cat >compose.yaml <<END
x-box: &box {image: busybox, command: [sleep, inf], stop_grace_period: 0s, network_mode: none,
  deploy: {placement: {constraints: [node.hostname==${node-m2}]}}}
volumes: {data: {}}
services:
  app: {<<: *box, $1}
${2-}
END
}
inside() { orlop exec -T app sh -ec "$1" </dev/null; }
run_and_stop() {
    expect_code 0 orlop up -d --wait
    expect_code 0 inside "$1"
    expect_code 0 orlop stop
}
start_and_run() { orlop start >/dev/null 2>&1 && inside "$1" | xargs; }
content() { orlop cp "$1" - | tar xO; }

case_directory_with_mounts() {
    node=m1 project 'volumes: [/app/named/anon, data:/app/named, ./host:/app/bind]'
    run_and_stop 'cd /app; for d in . bind named named/anon; do echo old >$d/f; done; ln -s /app/named /link'
    expect_code 0 orlop cp app:/app saved
    expect "copied out" "old old old old" "$(cat saved/{.,bind,named,named/anon}/f | xargs)"
    expect "through a symlink" old "$(content app:/link/anon/f)"
    expect "the export" app/f "$(orlop export app | tar t | grep -o 'app/.*f$')"
    sed -i s/old/new/ saved/{.,bind,named,named/anon}/f
    expect_code 0 orlop cp saved/. app:/app
    expect_absent "the node's mounts" 'private/|/scratch|/host' on 1 findmnt -rno TARGET
    expect "copied in" "new new new new" "$(start_and_run 'cd /app; cat f bind/f named/f named/anon/f')"
}

case_subpath_image_and_volumes_from() {
    project 'volumes: [data:/data, /anon]' '  other: {<<: *box, profiles: [later], volumes_from: [app], volumes: [
    {type: volume, source: data, target: /sub, volume: {subpath: dir}}, {type: image, source: busybox, target: /image}]}'
    run_and_stop 'mkdir /data/dir; echo sub >/data/dir/f'
    expect_code 0 orlop create other
    expect "the subpath" sub "$(content other:/sub)"
    expect_match "the image" ^root: "$(content other:/image/etc/passwd)"
    expect_code 0 orlop cp note other:/sub
    expect_code 0 orlop cp note other:/anon
    expect "copied in" "note note" "$(start_and_run 'cat /data/dir/note /anon/note')"
}

case_writes_that_would_be_lost_fail() {
    node=m1 project 'volumes: ["data:/app/ro:ro", ./single:/single], tmpfs: [/scratch]'
    echo single >single
    install -D note tree/ro/note
    run_and_stop true
    expect_output 1 'Read-only file system' orlop cp note app:/app/ro
    expect_output 1 'Read-only file system' orlop cp tree/. app:/app
    expect_output 1 'is a tmpfs' orlop cp note app:/scratch
    expect_output 1 'is a mount point' orlop cp note app:/single
    expect_code 0 orlop start
    expect_output 1 'is a mount point' orlop cp note app:/single
    expect "the mounted file" single "$(inside 'cat /single')"
}

case_unavailable_mount() {
    node=m1 project 'volumes: [{type: bind, source: ./host, target: /app/bind, bind: {create_host_path: false}}]'
    mkdir host
    install -D note tree/link/note
    run_and_stop 'ln -s /app/bind /tmp/link'
    rmdir host
    for path in / /app /app/bind/f /tmp/link/; do
        expect_output 1 'the mount at /app/bind is unavailable' orlop cp app:$path saved
    done
    expect_output 1 'is unavailable' orlop cp note app:/app/bind
    expect_output 1 'Read-only file system' orlop cp tree/. app:/tmp
    expect_code 0 orlop cp note app:/app
    expect "a file outside the mount" note "$(content app:/app/note)"
}

# While the agent is stopped, the client's child process cannot finish writing its tar.
case_killed_copy_says_so() {
    local agent client command="^orlop cp $test_dir/large "
    project 'volumes: ["data:/data"]'
    run_and_stop true
    head -c 64M /dev/zero >"$test_dir/large"
    agent=$(as 2 holder agent)
    kill -STOP "$agent"
    orlop cp "$test_dir/large" app:/data >log 2>&1 &
    client=$!
    has_child() { [ "$(pgrep -cf "$command")" = 2 ]; }
    wait_until 60 has_child && pkill -KILL --newest -f "$command"
    kill -CONT "$agent"
    wait $client
    expect "the exit code" 1 $?
    expect_output 0 'the copy was killed by signal 9' cat log
}

case_before_the_first_start() {
    node=m1 project 'volumes: [data:/etc, /anon, ./host:/bind], configs: [conf]' 'configs: {conf: {content: text}}'
    expect_code 0 orlop create
    for path in / /etc /anon /bind/; do expect_code 0 orlop cp note app:$path; done
    expect_match "/etc/hosts" localhost "$(content app:/etc/hosts)"
    expect_output 1 'added when the container starts' orlop cp app:/conf saved
    expect "copied in" "note note note note root" "$(start_and_run 'cat /note /etc/note /anon/note /bind/note; id -un')"
    expect_code 0 orlop stop
    expect "the config" text "$(content app:/conf)"
}

case_down_removes_volumes_that_a_copy_created() {
    project 'volumes: [data:/data]'
    expect_code 0 orlop create
    expect_code 0 orlop cp note app:/data
    expect_code 0 orlop down -v
    test ! -e "$test_dir/2/state/volumes/${PWD##*/}_data" || fail "the volume remains"
}

case_recreated_container_keeps_anonymous_volumes() {
    project 'volumes: [/anon]'
    run_and_stop 'echo old >/anon/f'
    for n in 1 2; do
        expect_code 0 orlop create --force-recreate
        expect "after recreation $n" old "$(content app:/anon/f)"
        expect_code 0 orlop cp note app:/anon/$n
    done
    expect_code 0 orlop up -d --wait --force-recreate
    expect "after the start" "old note note" "$(inside 'cd /anon; cat f 1 2' | xargs)"
}

case_tenant_with_user_namespace() {
    expect_code 0 orlop tenant create acme --isolation any
    orlop() { on 1 orlop --tenant acme "$@"; }
    project 'volumes: [data:/app/named, /app/anon], userns_mode: auto, deploy: {}'
    expect_code 0 orlop create
    expect_output 1 'start the container once' orlop cp note app:/app/named
    expect_code 0 orlop cp note app:/
    run_and_stop 'touch /app/named/f; chown 5:6 /app/named/f'
    expect_code 0 orlop cp -a app:/app saved
    expect "the owner outside" 5:6 "$(stat -c %u:%g saved/named/f)"
    expect_code 0 orlop cp -a saved/named/f app:/app/anon
    expect_code 0 orlop cp note app:/app/named
    expect "the owners inside" "5:6 0:0" "$(start_and_run 'stat -c %u:%g /app/anon/f /app/named/note')"
}

run_cases "$@"
