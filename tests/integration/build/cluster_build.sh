#!/bin/bash
# Builds on the cluster, for a client-only program without root or Buildah, through SSH and token contexts: what is sent,
# secrets, Git contexts, broken connections, who may build, `watch`, and bind mounts of the client's files.
. "$(dirname "$0")/../../lib/cluster.sh"
. "$test_root/tests/lib/hosts.sh"
. "$test_root/tests/lib/registry.sh"
test_cleanup() { registry_stop_all; sshd_stop_all; }

laptop_new
cp "$ORLOP_BUILD/cli/orlop-client" .local/bin/orlop
host_new 1
on 1 ln -s "$ORLOP_BUILD/cli/orlop" /usr/local/bin/
machine_boot 1
on 1 orlop init --address "$(address 1)" >/dev/null || fail init
machine_on 2
machine_join 2 scheduler
on 2 orlop image import "$images/busybox.tar" busybox >/dev/null || fail import # not on the node that builds
expect_code 0 laptop orlop context create ssh --host "ssh://root@$(address 1)"
expect_code 0 laptop orlop context use ssh
token_context() { # NAME TOKEN-OPTION...
    on 1 orlop token create "${@:2}" 2>/dev/null | laptop orlop context create "$1" --host "$(address 2)" --token - >/dev/null || fail "context $1"
}
inside() { laptop orlop exec -T web sh -c "$1" 2>&1 </dev/null; }
mirrors=$test_dir/1/state/build/mirrors

echo "== contexts, secrets, .dockerignore and bind mounts"
mkdir -p app/{web/sub,more,conf} && cd app || exit 1
echo one >web/sub/a && echo private >web/private && ln -s sub/a web/link && echo more >more/file
echo first >conf/setting && echo single >single
echo "secret-$RANDOM$RANDOM" >token
printf 'private\r\nDockerfile\r\n.dockerignore\r\n' >web/.dockerignore
chmod 600 web/private # the client cannot even read it
cat >web/Dockerfile <<'END'
FROM busybox
ARG WORD
COPY --from=more file /more
RUN --mount=type=secret,id=token sha256sum </run/secrets/token >/sum && echo "$WORD" >/word
COPY . /context
END
cat >compose.yaml <<'END'
services:
  web:
    build: {context: web, args: {WORD: "it's"}, secrets: [token], additional_contexts: {more: more}, tags: [extra]}
    command: sleep 1d
    stop_signal: SIGKILL
    volumes: ["./conf:/conf:ro", "./single:/single:ro"]
    deploy: {placement: {constraints: [node.hostname == m2]}}
    develop: {watch: [{action: sync, path: web, target: /synced}, {action: rebuild, path: web}, {action: sync, path: web, target: /too}]}
secrets: {token: {file: token}}
END
expect_code 0 laptop orlop up --build
expect_match "the node" "building on m1" "$out"
expect "the container" "link sub one more it's first single $(sha256sum <token)" \
    "$(inside 'ls -A /context; cat /context/link /more /word /conf/setting /single /sum' | paste -sd ' ')"
expect_code 0 on 2 orlop image inspect extra
expect_output 0 "image-build +started +node=m1" on 1 orlop audit
expect_empty "copies of the secret" files_containing "$(<token)" "$test_dir"/1/{state,run/logs}
touch -d 2001-01-01 conf conf/setting single # as in a new checkout
expect_code 0 laptop orlop up
[[ $out != *sending* ]] || fail "unchanged files were sent again: $out"
echo second >conf/setting
expect "a copy, not the client's directory" first "$(inside 'cat /conf/setting')"
expect_code 0 laptop orlop run --rm -T -v ./more:/given:ro web cat /conf/setting /given/file </dev/null
expect_match "run" "second more" "${out//$'\n'/ }"
binds() { # MOUNT
    echo "{name: b, services: {a: {image: busybox, command: sleep 1d, stop_signal: SIGKILL, volumes: ['$1']}}}" >binds.yaml
}
for mount in ./missing:/data ./missing:/data:ro; do
    binds $mount
    expect_code 6 laptop orlop -f binds.yaml up
    expect_match $mount "must exist on the node.*No such file" "${out//$'\n'/ }"
done
binds ./more:/data # the machines share this directory
expect_code 0 laptop orlop -f binds.yaml up
binds ./created:/data
expect_code 0 on 1 orlop -f binds.yaml up --allow data-loss:a
expect_code 0 laptop orlop -f binds.yaml up
expect_match "a mount of the current revision" "nothing changed" "$out"
expect_code 0 laptop orlop -f binds.yaml down

echo "== watch, through a token context"
token_context admin --role admin
laptop orlop --context admin watch --no-up >"$test_dir/watch" 2>&1 &
wait_until 60 grep -qi watch "$test_dir/watch" || fail "watch: $(<"$test_dir/watch")"
echo two >web/sub/a
rebuilt() { [ "$(on 1 orlop exec app-web-1 cat /context/link /{synced,too}/sub/a /conf/setting | xargs)" = "two two two second" ]; }
wait_until 120 rebuilt
code=$?
descendants $! orlop | xargs kill -9
wait $! 2>/dev/null
[ $code = 0 ] || fail "watch: $(<"$test_dir/watch")"

echo "== only administrators build, or use another client's files"
expect_code 0 on 1 orlop tenant create acme --isolation any
token_context tenant --tenant acme
token_context viewer --role viewer
for context in tenant viewer; do
    expect_code 7 laptop orlop --context $context build
    expect_match $context "cannot build app-web" "$out"
done
copy=$(on 1 orlop image ls | grep -om 1 'localhost/orlop-bind/[0-9a-f]*')
echo "services: {a: {image: busybox, volumes: [{type: image, source: $copy, target: /x}]}}" >bad.yaml
expect_code 7 laptop orlop --context tenant -f bad.yaml up
expect_code 1 laptop orlop build -t x --platform "linux/$([ "$(uname -m)" = x86_64 ] && echo arm64 || echo amd64)" web
expect_match "another architecture" "no node matches the platform" "$out"
expect_code 0 laptop orlop down
cd ..

echo "== a base image from a registry, with the client's login"
export test_dir
on 1 bash -c '. "$1/expect.sh"; . "$1/registry.sh"; registry_start own 5000 login && registry_put own 5000 "$2" base:1' - \
    "$test_root/tests/lib" "oci-archive:$images/busybox.tar" || fail "no registry"
mkdir pulled && printf 'FROM localhost:5000/base:1\nLABEL a=b\n' >pulled/Dockerfile
expect_code 7 laptop orlop build -t pulled pulled
expect_match "without a login" "login" "$out"
expect_code 0 laptop orlop login localhost:5000 -u "$registry_user" --password-stdin <<<"$registry_password"
expect_code 0 laptop orlop build -t pulled pulled

echo "== a base image by its digest; a file below [id] gets another name"
mkdir -p 'odd/[id]' && echo routed >'odd/[id]/page'
printf 'FROM %s\nCOPY [[]id]/page /renamed\nRUN cat /renamed\n' "$(grep ^sha256: <<<"$out")" >odd/Dockerfile
expect_code 0 laptop orlop build --pull -t odd odd
expect_match "the file" routed "$out"
expect_code 0 on 1 orlop build --pull -t odd odd

echo "== Git"
laptop sh -ec 'git init -q -b main repo; cd repo; mkdir sub; ln -s / outside
    commit() { printf "FROM scratch\nCOPY . /\nLABEL from=$1\n" >sub/Dockerfile; git add .; git -c user.name=a -c user.email=a@example.org commit -qm "$1"; }
    commit tag; git tag v1; commit head' || fail git
echo "services: {a: {image: git, build: 'file://$PWD/repo#v1:sub'}}" >git.yaml
expect_code 0 laptop orlop -f git.yaml build
expect "a tag" tag "$(laptop orlop image inspect -f '{{.Config.Labels.from}}' git)"
expect_code 0 laptop orlop build -t git -f sub/Dockerfile "file://$PWD/repo#$(laptop git -C repo rev-parse --short HEAD)"
expect "a commit" head "$(laptop orlop image inspect -f '{{.Config.Labels.from}}' git)"
for fragment in 'none|cannot fetch none' 'main:outside|has no directory' '--help|invalid Git reference'; do
    expect_code 1 laptop orlop build -t git "file://$PWD/repo#${fragment%|*}"
    expect_match "$fragment" "${fragment#*|}" "$out"
done
expect_output 1 "KEEP_GIT_DIR is not supported" laptop orlop build -t git --build-arg BUILDKIT_CONTEXT_KEEP_GIT_DIR=1 "file://$PWD/repo#v1:sub"
expect_empty "checkouts" find tmp "$mirrors" -name 'orlop-git-*' -o -name .git

echo "== 10,000 files; a connection that breaks during the upload"
mkdir -p large/src
head -c 3000000 /dev/urandom | base64 -w 400 | split -l 1 -a 4 - large/src/a-source-file-
printf 'FROM scratch\nCOPY src/a-source-file-aaaa /\n' >large/Dockerfile
expect_code 4 cut_after 3500000 laptop orlop build -t large large
expect_match "the cut" "lost the connection" "$out"
expect_code 0 laptop orlop build -q -t large large
digest=$out before=$(laptop_traffic)
echo "one more line" >>large/src/a-source-file-aaaa
expect_code 0 laptop orlop build -q -t large:2 large
bytes=$(($(laptop_traffic) - before))
echo "a one-line change among 10,000 files in one directory: $bytes bytes on the wire"
[[ $bytes -lt 1000000 && $out = sha256:* && $out != "$digest" ]] || fail "$bytes bytes for $out, after $digest"
diff -r large/src "$mirrors"/*/0/src || fail "the node's copy differs"

echo "== a step ends with its connection, and the next build reports its own failure"
mkdir slow && printf 'FROM busybox\nARG STEP\nRUN $STEP\n' >slow/Dockerfile
agent=$(as 1 holder agent)
laptop orlop build -t slow --build-arg 'STEP=sleep 1d' slow >"$test_dir/slow" 2>&1 &
step_runs() { step=$(descendants "$agent" sleep) && [ -n "$step" ]; }
wait_until 120 step_runs || fail "no step: $(<"$test_dir/slow")"
cut_connections_of $!
wait $!
expect "the exit code" 4 $?
wait_until 60 test ! -e "/proc/$step" || fail "the step keeps running"
expect_code 1 laptop orlop build -q -t slow --build-arg 'STEP=cat /none' slow
expect_match "a failed step" "/none.*No such file" "$out"
expect_code 0 on 1 orlop image prune --builds --force
[ ! -e "$mirrors" ] || fail "the copies are not part of the build cache"
[ -n "${ORLOP_FULL-}" ] || exit 0

echo "== the agent stops during a build"
for signal in TERM KILL; do
    agent=$(as 1 holder agent)
    laptop orlop build -t slow --build-arg 'STEP=sleep 1d' slow >"$test_dir/slow" 2>&1 &
    wait_until 120 step_runs || fail "no step: $(<"$test_dir/slow")"
    kill -$signal "$agent"
    ! wait $! || fail "the build succeeded"
    wait_until 60 test ! -e "/proc/$step" || fail "the step keeps running"
    builds_on_m1() { laptop orlop build -t slow --build-arg STEP=true slow 2>&1 | paste -s | grep 'on m1.*built'; }
    wait_until 60 builds_on_m1 || fail "m1 does not build again"
done

echo "== a silent step outlasts idle connections, while a second build waits"
agent=$(as 1 holder agent)
laptop orlop build -t slow --build-arg 'STEP=sleep 120' slow >"$test_dir/slow" 2>&1 &
wait_until 120 step_runs || fail "no step: $(<"$test_dir/slow")"
expect_code 0 laptop orlop build -t slow:2 --build-arg STEP=true slow
expect_match "the second build" "waiting for another build" "$out"
wait $! || fail "$(<"$test_dir/slow")"

echo "== a member of the group orlop, on the node"
expect_code 0 on 1 setpriv --reuid gil --regid 61003 --init-groups env HOME=/ .local/bin/orlop build -t pulled pulled
