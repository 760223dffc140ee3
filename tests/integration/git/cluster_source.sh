#!/bin/bash
# A push to a private repository is built and served without a failed request, also when the leader dies during the build.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/gitea.sh
. "$test_root/tests/lib/gitea.sh"
for tool in buildah haproxy; do PATH=$PATH:/usr/sbin command -v $tool >/dev/null || { echo "SKIP: needs $tool"; exit 77; }; done
client=
test_cleanup() { gitea_stop; [ -z "$client" ] || { kill "$client" && wait "$client"; }; }
cluster_new 3
gitea_start "$(address 254)"
old=$(leader)
at=$((old % 3 + 1))
ask() { on "$at" orlop "$@"; }
for image in nginx busybox; do expect_code 0 ask image import "$images/$image.tar" $image; done
expect_code 0 ask route set --node "m$at"

repository shop
cat >compose.yaml <<YAML
x-here: &here {constraints: [node.hostname == m$at]}
services:
  web:
    build: {context: ., network: host}
    x-orlop: {route: "http://shop.test"}
    deploy: {replicas: 2, placement: *here, update_config: {monitor: 1s}}
  db: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, volumes: ["data:/data"], deploy: {placement: *here}}
volumes: {data: {}}
YAML
# release VERSION [BUILD-STEP]
release() {
    echo "server { return 200 \"$1\\n\"; }" >site.conf
    printf 'FROM nginx\nCOPY site.conf /etc/nginx/conf.d/default.conf\nRUN echo "building $((%s * 111))"; %s\n' "$1" "${2-true}" >Dockerfile
    push "release $1"
}
page() { curl -sS -m 60 -H 'Host: shop.test' "http://$(address "$at")/"; }
serves() { eventually "^$1\$" page && eventually "^shop +running" ask app ls; }

release 1
expect_output 0 "can take over the cluster" ask source add shop "$url" --token "$test_dir/token" --allow-build --every 1s
serves 1
ask exec shop-db-1 sh -c 'echo kept >/data/file' || fail "write"
db=$(ask inspect shop-db-1 --format '{{.Id}}')
while :; do page; nap 0.05; done >"$test_dir/responses" 2>&1 &
client=$!

echo "== a push"
release 2
serves 2
eventually "building 222" ask source logs shop

echo "== a build that fails"
release 3 'exit 7'
eventually "source.rejected" ask status
expect_output 0 "building 333" ask source logs shop

echo "== the leader dies during a build"
nc -l "$(address 254)" 9001 </dev/null >/dev/null &
started=$!
echo "server { return 200 \"4\\n\"; }" >site.conf
cat >Dockerfile <<END
FROM busybox AS slow
RUN nc $(address 254) 9001 </dev/null; until wget -qO /opened $gitea_url/api/v1/repos/team/gate; do sleep 0.5; done
FROM nginx
COPY --from=slow /opened /
COPY site.conf /etc/nginx/conf.d/default.conf
END
push "release 4"
wait_until 120 eval "! kill -0 $started" || fail "the build does not start: $(ask source ls)"
expect "the leader" "$old" "$(leader "$at")"
machine_kill "$old"
gitea_api POST user/repos '{"name": "gate"}' >/dev/null
serves 4
eventually "current +.* ${commit:0:7} +${commit:0:7}" ask source ls

kill "$client" && wait "$client"
client=
expect_empty "failed requests" grep -vxE '[124]' "$test_dir/responses"
expect "the database" "$db kept" "$(ask inspect shop-db-1 --format '{{.Id}}') $(ask exec shop-db-1 cat /data/file)"
expect_absent "problems" '^source' eval "ask status --format json | jq -r '.problems[].code'"

echo "== the builder dies with the only copy of the image"
machine_boot "$old"
wait_until 60 cluster_is 3 3 "$at" || fail "m$old does not return"
for m in 1 2 3; do
    expect_code 0 on $m orlop node cordon m$m
done
repository late
cp /bin/busybox . && printf 'FROM scratch\nCOPY busybox /\n' >Dockerfile
echo 'services: {web: {build: ., command: [/busybox, sleep, 1d], stop_signal: SIGKILL}}' >compose.yaml
push first
expect_code 0 ask source add late "$url" --token "$test_dir/token" --allow-build --every 1h
expect_code 0 ask source pause late # a new leader would poll at once
builder=$(ask image ls --filter reference=late-web --format json | jq -r '.[0].nodes | join(" ") | ltrimstr("m")')
expect_match "the only node with the image" '^[123]$' "$builder"
machine_kill "$builder"
at=$((builder % 3 + 1))
eventually "^m$builder +down" ask node ls
expect_code 0 ask node activate "m$at"
eventually "image late-web .*must be built again" ask -p late why web
expect_code 0 ask source resume late
eventually "^late +running" ask app ls
