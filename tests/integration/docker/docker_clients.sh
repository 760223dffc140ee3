#!/bin/bash
# Testcontainers and Dev Containers, as npm has them, and Debian's Prometheus do their common work by Docker's API.
# Packages come by the network, which the namespace of node.sh does not have.
[ "${NODE_INSIDE-}" = 1 ] || "$(dirname "$0")/../../../deploy/images/build" prometheus >/dev/null || exit 1
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/docker.sh"
NODE_PATH=$("$test_root/tests/clients/install" --path)/node_modules
[ -d "$NODE_PATH" ] && [ -d "$unpacked" ] || unfetched
# Nothing of theirs outside the test's folder, and no socket but the test's. Ryuk is an image of a registry.
mkdir "$test_dir/home" "$test_dir/work" && cd "$test_dir/work" || fail "a folder"
export NODE_PATH HOME=$test_dir/home TMPDIR=$test_dir/home TESTCONTAINERS_RYUK_DISABLED=true
mount -t tmpfs none /run # where DOCKER_HOST does not answer, Testcontainers would try the machine's Docker
test_cleanup() { umount /run; }

orlop dev --detach --docker-api || fail "dev --docker-api"
import busybox
node "$test_root/tests/clients/testcontainers.js" || fail "Testcontainers"
expect_empty "nothing is left" docker ps -a --format '{{.Names}} {{.Command}} {{.Status}}'

quiet docker run --name marked -l 'z=a b/ü' -l no=1 -e V=1 --log-opt labels=z,none --log-opt env=V busybox echo line
expect "no warning" line "$(cat "$test_dir/out")"
expect "logs --details" "V=1,z=a+b%2F%C3%BC line" "$(docker logs --details marked)"
quiet docker rm marked

# Prometheus finds what to scrape by a socket that may only look, and by labels.
import prometheus
mkdir "$test_dir/watched" && cd "$test_dir/watched" || fail "a folder"
cat >compose.yaml <<'YAML'
services:
  prometheus:
    image: prometheus
    user: root
    ports: ["127.0.0.1:9090:9090"]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro", "./prometheus.yml:/etc/prometheus/prometheus.yml:ro"]
  web:
    image: busybox
    command: [sh, -c, "echo 'visits 7' >/tmp/metrics; exec httpd -f -p 8000 -h /tmp"]
    stop_signal: SIGKILL
    expose: [8000]
    labels: {scrape: "yes"}
    deploy: {replicas: 2}
YAML
cat >prometheus.yml <<'YAML'
global: {scrape_interval: 1s}
scrape_configs:
  - job_name: found
    docker_sd_configs: [{host: "unix:///var/run/docker.sock", refresh_interval: 1s, filters: [{name: label, values: [scrape=yes]}]}]
    relabel_configs: [{source_labels: [__meta_docker_container_label_com_docker_compose_service], target_label: service}]
YAML
quiet orlop up
scraped() { curl -s -G --data-urlencode 'query=sum(visits{service="web"})' http://127.0.0.1:9090/api/v1/query | grep -q ',"14"\]'; }
wait_until 90 scraped || fail "Prometheus: $(curl -s http://127.0.0.1:9090/api/v1/targets; orlop logs --tail 10 prometheus)"
quiet orlop down -v

# Dev Containers starts `docker events` and `docker run` together, and waits for ever if the container starts before the
# former has subscribed. On a busy machine that happens, so this docker also asks for the events since the command began.
mkdir "$test_dir/bin" && cat >"$test_dir/bin/docker" <<SH && chmod +x "$test_dir/bin/docker" || fail "a wrapper"
#!/bin/sh
[ "\$1" != events ] || set -- "\$@" --since "\$BEGAN"
exec "$(command -v docker)" "\$@"
SH
devcontainer() {
    BEGAN=$EPOCHREALTIME PATH=$test_dir/bin:$PATH node "$NODE_PATH/@devcontainers/cli/devcontainer.js" "$1" --workspace-folder . "${@:2}"
}
# project NAME SETTINGS: a folder with that .devcontainer/devcontainer.json is the current one.
project() {
    mkdir -p "$test_dir/$1/.devcontainer" && cd "$test_dir/$1" || fail "a folder"
    echo "{$2, \"postCreateCommand\": \"echo made >made\", \"remoteEnv\": {\"SAYS\": \"$1\"}}" >.devcontainer/devcontainer.json
}
works() { # FILE: that the image has
    quiet devcontainer up
    expect "its command has written into the workspace" made "$(cat made)"
    expect "devcontainer exec" "${PWD##*/} made" "$(devcontainer exec sh -c "ls $1 >/dev/null && echo \$SAYS \$(cat made)" 2>/dev/null)"
}

project image '"image": "busybox", "mounts": ["source=history,target=/history,type=volume"]'
works /history
id=$(docker ps -q --no-trunc)
quiet docker kill "$id"
expect_match "it is found again" "\"containerId\":\"$id\"" "$(devcontainer up 2>/dev/null)"

project dockerfile '"build": {"dockerfile": "Dockerfile"}'
printf 'FROM busybox\nRUN touch /built\n' >.devcontainer/Dockerfile
works /built

project compose '"dockerComposeFile": "compose.yaml", "service": "app", "workspaceFolder": "/work"'
cat >.devcontainer/compose.yaml <<'YAML'
services:
  app: {image: busybox, init: true, command: sleep inf, volumes: ["..:/work"], network_mode: "service:db"}
  db: {image: busybox, init: true, command: httpd -f -h /etc}
YAML
works /work
expect_match "its neighbour is on its loopback" localhost "$(devcontainer exec wget -qO- http://127.0.0.1/hosts)"
