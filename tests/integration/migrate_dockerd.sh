#!/bin/bash
# `orlop migrate` from a real dockerd, with each of its image stores: no secret, config or volume is dropped.
# migrate.sh covers interruptions and stacks.
. "$(dirname "$0")/../lib/node.sh"
. "$test_root/tests/lib/docker.sh"
. "$test_root/tests/lib/dockerd.sh"
[ -d "$unpacked" ] || unfetched
DOCKER_HOST=unix://$test_dir/dockerd.sock
node_start >/dev/null
refused() { # PATTERN
    expect_code 1 orlop migrate "$store"
    expect_match "the reason" "$1" "${out//$'\n'/ }"
    expect "Docker's container" "$store-a-1" "$(docker ps --format '{{.Names}}')"
}

for store in classic containerd; do
    echo "== $store"
    mkdir "$test_dir/$store" && cd "$test_dir/$store" || exit 1
    echo "{\"features\": {\"containerd-snapshotter\": $([ $store = containerd ] && echo true || echo false)}}" >daemon.json
    dockerd_start --config-file "$PWD/daemon.json" --data-root "$test_dir/$store.data"
    expect "the store" "$([ $store = containerd ] && echo overlayfs || echo overlay2)" "$(docker info -f '{{.Driver}}')"
    mkdir -p root/bin && cp /bin/busybox root/bin && ln -s busybox root/bin/sh
    tar -C root -c . | quiet docker import -c 'VOLUME /anonymous/' - "$store" || exit 1
    echo mounted >file
    cat >compose.yaml <<END
services:
  a:
    image: $store
    command: [/bin/busybox, sleep, 1d]
    stop_signal: SIGKILL
    volumes: ["data:/data"]
    secrets: [variable, file]
    configs: [inline]
volumes: {data: {}}
secrets: {variable: {environment: PW}, file: {file: file}}
configs: {inline: {content: "text\n"}}
END
    PW=sesame quiet docker compose up -d --pull never
    quiet docker exec "$store-a-1" /bin/sh -c 'echo named >/data/x; echo anonymous >/anonymous/x'

    refused "uses secrets.variable.*uses configs.inline"
    mv compose.yaml original.yaml
    refused "files cannot be read"
    echo "services: {a: {image: other}}" >compose.yaml
    refused "has /run/secrets/variable"
    mv original.yaml compose.yaml

    PW=sesame expect_code 0 orlop migrate "$store"
    expect "the files" "named anonymous text mounted sesame" \
        "$(orlop exec -T "$store-a-1" /bin/busybox cat /data/x /anonymous/x /inline /run/secrets/{file,variable} </dev/null | xargs)"
    expect "containers in Docker" "" "$(docker ps -q)"
    expect_code 0 orlop migrate --undo "$store"
    expect "back in Docker" named "$(docker exec "$store-a-1" /bin/busybox cat /data/x)"
    dockerd_stop
    rm -rf "$test_dir/dockerd"
done
