#!/bin/bash
# `orlop migrate` from a real dockerd, with each of its image stores: no secret, config or volume is dropped.
# migrate.sh covers interruptions and stacks.
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/docker.sh"
. "$test_root/tests/lib/dockerd.sh"
. "$test_root/tests/lib/registry.sh"
test_cleanup() { dockerd_stop; registry_stop_all; }
[ -d "$unpacked" ] || unfetched
DOCKER_HOST=unix://$test_dir/dockerd.sock
node_start >/dev/null
refused() { # PATTERN
    expect_code 1 orlop migrate "$store"
    expect_match "the reason" "$1" "${out//$'\n'/ }"
    expect "Docker's container" true "$(docker inspect -f '{{.State.Running}}' "$store-a-1")"
}

# Faults of the containerd store: a running container's image is gone, or `docker save` omits its layers.
damaged_images() {
    local image=127.0.0.1:5000/app:1 store=damaged
    mkdir damaged && cd damaged || exit 1
    echo "services: {a: {image: '$image', command: [/bin/busybox, sleep, 1d], stop_signal: SIGKILL}}" >compose.yaml
    build() { echo "$1" >../root/version && tar -C ../root -c . | quiet docker import - "$image" || exit 1; }
    build 1
    quiet docker compose up -d --pull never
    quiet in_dockerd ctr --address /run/docker/containerd/containerd.sock --namespace moby images rm "$image"
    build 2
    refused "run 'docker compose up -d --force-recreate'"
    quiet docker compose up -d --force-recreate --pull never

    registry_start registry 5000
    docker save "$image" >whole.tar && mkdir parts bin && tar -C parts -xf whole.tar || fail "docker save"
    find parts -size +100k -delete
    printf '#!/bin/bash\n[[ " $* " != *" save "* ]] || exec tar -C %q -c .\nexec %q "$@"\n' "$PWD/parts" "$(type -P docker)" >bin/docker
    chmod +x bin/docker
    PATH=$PWD/bin:$PATH refused "cannot copy the image"
    quiet skopeo copy --insecure-policy --preserve-digests --dest-tls-verify=false oci-archive:whole.tar "docker://$image"
    PATH=$PWD/bin:$PATH expect_code 0 orlop migrate damaged
    expect "the pulled image" 2 "$(orlop exec -T a /bin/busybox cat /version </dev/null)"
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
    expect_empty "containers in Docker" docker ps -q
    expect_code 0 orlop migrate --undo "$store"
    expect "back in Docker" named "$(docker exec "$store-a-1" /bin/busybox cat /data/x)"
    [ $store = classic ] || damaged_images
    dockerd_stop
    rm -rf "$test_dir/dockerd"
done
