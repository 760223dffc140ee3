#!/bin/bash
# Logins where Docker keeps them, and images on their way to a registry and back: TLS, a password, no other network.
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/registry.sh"
test_cleanup() { registry_stop_all; }

export DOCKER_CONFIG=$test_dir/docker ORLOP_CERTS_DIRS=$test_dir/certs.d
mkdir -p "$DOCKER_CONFIG" "$ORLOP_CERTS_DIRS/localhost:5000"
registry_start private 5000 tls login
cp "$test_dir/certs/ca.crt" "$ORLOP_CERTS_DIRS/localhost:5000/"
node_start
import busybox

# The file: others' keys stay, only its owner reads it, no password that the registry refuses gets into it.
echo '{"HttpHeaders": {"X": "y"}, "auths": {"ghcr.io": {"auth": "YTpi"}}}' >"$DOCKER_CONFIG/config.json"
login() { printf '%s' "$1" | orlop login -u "$registry_user" --password-stdin localhost:5000; }
expect_output 1 "longer than 64 KiB" login "$(printf %65537s x)"
expect_output 1 "NUL byte" orlop login -u "$registry_user" --password-stdin localhost:5000 < <(printf '%s\0x' "$registry_password")
expect_code 1 login wrong
expect_match "the cause" "localhost:5000 rejected the credentials" "$out"
expect_code 0 login "$registry_password"
expect_match "as Docker says it" "^Login Succeeded" "$out"
expect "the file" "y YTpi $(printf '%s:%s' "$registry_user" "$registry_password" | base64) 600" \
    "$(python3 -c 'import json, sys; d = json.load(open(sys.argv[1])); a = d["auths"]; print(d["HttpHeaders"]["X"], a["ghcr.io"]["auth"], a["localhost:5000"]["auth"])' "$DOCKER_CONFIG/config.json") $(stat -c %a "$DOCKER_CONFIG/config.json")"
expect_code 1 orlop login -u x -p y localhost:5000
expect_code 1 orlop login -u x localhost:5000 </dev/null

# Push: skopeo copies what we have pushed; the second time nothing has to go.
expect_code 0 orlop image tag busybox localhost:5000/team/box:1
expect_code 0 orlop push localhost:5000/team/box:1
expect_match "a new layer" ": Pushed" "$out"
expect_code 0 orlop push localhost:5000/team/box:1
expect_match "a layer that is there" ": Layer already exists" "$out"
skopeo copy -q --insecure-policy --src-tls-verify=false --src-creds "$registry_user:$registry_password" \
    docker://127.0.0.1:5000/team/box:1 "oci:$test_dir/copy:1" || fail "skopeo cannot copy what was pushed"

# Podman's logins; a file of Docker's that is damaged costs only who needs a login from it.
mkdir -p "$test_dir/podman/containers" "$test_dir/damaged"
podmans=$test_dir/podman/containers/auth.json
cp "$DOCKER_CONFIG/config.json" "$podmans"
echo '{,}' >"$test_dir/damaged/config.json"
DOCKER_CONFIG=$test_dir/damaged XDG_RUNTIME_DIR=$test_dir/podman expect_code 0 orlop pull localhost:5000/team/box:1
DOCKER_CONFIG=$test_dir/damaged expect_code 0 orlop pull --authfile "$podmans" localhost:5000/team/box:1
expect_code 0 orlop logout --authfile "$podmans" localhost:5000
DOCKER_CONFIG=$test_dir/damaged expect_code 7 orlop pull --authfile "$podmans" localhost:5000/team/box:1
expect_match "what was tried" "config.json: invalid JSON .* without credentials" "$out"

# That it is here does not make it one for another machine.
expect_code 1 orlop pull --platform linux/s390x localhost:5000/team/box:1
expect_match "the cause" "no image for linux/s390x, only for linux/" "$out"

# Of an image for several kinds of machines this one's is here: who sends it on is told.
registry_asks() { curl -sS --fail --cacert "$test_dir/certs/ca.crt" -u "$registry_user:$registry_password" "$@"; }
manifest=https://localhost:5000/v2/team/box/manifests
type=application/vnd.oci.image.manifest.v1+json
registry_asks -H "Accept: $type" -o "$test_dir/manifest" $manifest/1 || fail "no manifest"
of() { printf '{"mediaType": "%s", "digest": "sha256:%s", "size": %s, "platform": {"os": "linux", "architecture": "%s"}}' \
    "$type" "$(sha256sum <"$test_dir/manifest" | cut -d ' ' -f 1)" "$(stat -c %s "$test_dir/manifest")" "$1"; }
printf '{"schemaVersion": 2, "mediaType": "application/vnd.oci.image.index.v1+json", "manifests": [%s, %s]}' "$(of amd64)" "$(of arm64)" |
    registry_asks -H "Content-Type: application/vnd.oci.image.index.v1+json" -T - $manifest/several || fail "no index"
expect_code 0 orlop pull localhost:5000/team/box:several
expect_code 0 orlop push localhost:5000/team/box:several
expect_match "what stays behind" "linux/(amd|arm)64 was pushed; no other platform of linux/amd64, linux/arm64" "$out"
expect_code 0 orlop image save -o "$test_dir/several.tar" localhost:5000/team/box:several
expect_match "what stays behind" "only linux.* was saved; .* linux/arm64" "$out"

# All of them, with what build tools attach, when they were asked for: whoever gets them has the same index.
blob() { # FILE: into the registry; its descriptor, without the last bracket
    local digest place
    digest=sha256:$(sha256sum <"$1" | cut -d ' ' -f 1)
    place=$(registry_asks -X POST -D - https://localhost:5000/v2/team/box/blobs/uploads/ | tr -d '\r' | sed -n 's/^[Ll]ocation: //p')
    registry_asks -T "$1" -H 'Content-Type: application/octet-stream' "$place&digest=$digest" >/dev/null || fail "no blob"
    printf '"digest": "%s", "size": %s' "$digest" "$(stat -c %s "$1")"
}
other() { # ARCH LAYER-TYPE: a manifest for it, of a layer that no tar could be
    echo "{\"os\": \"linux\", \"architecture\": \"$1\"}" >"$test_dir/config"
    echo "for $1" >"$test_dir/layer"
    printf '{"schemaVersion": 2, "mediaType": "%s", "config": {"mediaType": "application/vnd.oci.image.config.v1+json", %s}, "layers": [{"mediaType": "%s", %s}]}' \
        $type "$(blob "$test_dir/config")" "$2" "$(blob "$test_dir/layer")" >"$test_dir/manifest"
    registry_asks -H "Content-Type: $type" -T "$test_dir/manifest" "$manifest/$1" || fail "no manifest for $1"
    of "$1"
}
own=$(of "$(dpkg --print-architecture)")
printf '{"schemaVersion": 2, "mediaType": "application/vnd.oci.image.index.v1+json", "manifests": [%s, %s, %s]}' \
    "$(other s390x application/vnd.oci.image.layer.v1.tar+gzip)" "$own" "$(other unknown application/vnd.in-toto+json)" >"$test_dir/index"
registry_asks -H "Content-Type: application/vnd.oci.image.index.v1+json" -T "$test_dir/index" $manifest/all || fail "no index"
expect_code 0 orlop pull --all-platforms localhost:5000/team/box:all
expect_match "what came" "Status: Downloaded newer image" "$out"
expect_code 0 orlop pull --all-platforms localhost:5000/team/box:all
expect_match "what was here" "Status: Image is up to date" "$out"
expect_code 0 orlop pull localhost:5000/team/box:all # they stay
expect_code 0 orlop image tag localhost:5000/team/box:all localhost:5000/third/box:all
expect_code 0 orlop image rm localhost:5000/team/box:all localhost:5000/team/box:several
expect_code 0 orlop push localhost:5000/third/box:all
expect_match "the same digest" "digest: sha256:$(sha256sum <"$test_dir/index" | cut -d ' ' -f 1)" "$out"
grep -q "no other platform" <<<"$out" && fail "nothing stays behind: $out"
expect_code 0 orlop image save -o "$test_dir/all.tar" localhost:5000/third/box:all
grep -q "no other platform" <<<"$out" && fail "nothing stays behind: $out"
for from in docker://127.0.0.1:5000/third/box:all "oci-archive:$test_dir/all.tar"; do
    rm -rf "$test_dir/copy"
    skopeo copy -q --all --insecure-policy --src-tls-verify=false --src-creds "$registry_user:$registry_password" "$from" "dir:$test_dir/copy" ||
        fail "skopeo cannot copy all of $from"
    cmp "$test_dir/index" "$test_dir/copy/manifest.json" || fail "another index in $from"
done
expect_code 0 orlop image rm localhost:5000/third/box:all
[ -e "$ORLOP_STATE_DIR/images/blobs/sha256/$(sha256sum <"$test_dir/layer" | cut -d ' ' -f 1)" ] && fail "what was for others stays for ever"

# An archive gives this machine's alone, and whoever sends that on is told, too.
expect_code 0 orlop image load -i "$test_dir/all.tar"
expect_match "what was left behind" "was imported; no other platform of .*linux/s390x" "$out"
expect_code 0 orlop push localhost:5000/third/box:all
expect_match "what was left behind" "only linux.* was pushed; .*linux/s390x" "$out"
expect_code 0 orlop image rm localhost:5000/third/box:all

# `up` gets what is missing, with the login.
expect_code 0 orlop image rm -f localhost:5000/team/box:1 busybox
printf 'services: {box: {image: "localhost:5000/team/box:1", command: [sleep, "1000"], stop_grace_period: 0s}}\n' >"$test_dir/compose.yaml"
expect_code 0 orlop -f "$test_dir/compose.yaml" -p app up
expect_match "what it waits for" ": Pull complete" "$out"
expect_code 0 orlop image prune --all --force
expect_match "what an app uses stays" "localhost:5000/team/box:1" "$(orlop image ls)"
expect_code 0 orlop -p app down

# What the registry has under another name is taken over there.
expect_code 0 orlop image tag localhost:5000/team/box:1 localhost:5000/other/box:1
expect_code 0 orlop push localhost:5000/other/box:1
expect_match "a layer of another repository" ": Layer already exists" "$out"
grep -q '"PATCH /v2/other/box/' "$test_dir/private/log" && fail "it was sent again"
expect_code 0 orlop image rm localhost:5000/other/box:1

# It is there by this login: a tenant needs one of its own.
expect_code 0 orlop tenant create guest --isolation any
expect_code 3 env DOCKER_CONFIG="$test_dir/nobody" "$ORLOP_BUILD/cli/orlop" --tenant guest -f "$test_dir/compose.yaml" -p app up
expect_match "the cause" "orlop login localhost:5000" "$out"
sed "s/box:1/box@$(orlop image inspect --format '{{.Id}}' localhost:5000/team/box:1)/" "$test_dir/compose.yaml" >"$test_dir/pinned.yaml"
expect_code 3 env DOCKER_CONFIG="$test_dir/nobody" "$ORLOP_BUILD/cli/orlop" --tenant guest -f "$test_dir/pinned.yaml" -p app up
expect_match "the cause" "orlop login localhost:5000" "$out"
expect_code 0 orlop --tenant guest -f "$test_dir/pinned.yaml" -p app up

# What it has been given once needs no registry again.
registry_stop private
: >"$test_dir/private/log"
expect_code 0 orlop --tenant guest -p app restart
expect_code 0 orlop --tenant guest -p app scale box=2
expect_code 0 env DOCKER_CONFIG="$test_dir/nobody" "$ORLOP_BUILD/cli/orlop" --tenant guest -f "$test_dir/pinned.yaml" -p app up --force-recreate
registry_start private 5000 tls login
expect_code 0 orlop --tenant guest -f "$test_dir/compose.yaml" -p app up
expect_code 0 orlop --tenant guest -p app down

# What it brings here itself counts for it, until it is removed, and for another one that runs it.
takes() { [[ $(orlop tenant ls --format '{{.Images}}') == $1 ]]; }
takes "0 B" || fail "an administrator's image counts for a tenant: $(orlop tenant ls)"
expect_code 0 orlop image rm -f localhost:5000/team/box:1
expect_code 0 orlop --tenant guest -f "$test_dir/compose.yaml" -p app up
wait_until 30 takes "*MiB" || fail "a tenant's image: $(orlop tenant ls)"
expect_code 0 orlop tenant create second --isolation any
expect_code 0 orlop --tenant second -f "$test_dir/compose.yaml" -p app up
wait_until 30 takes "*MiB*MiB" || fail "an image that two tenants run: $(orlop tenant ls)"
expect_code 0 orlop --tenant second -p app down
expect_code 0 orlop --tenant guest -p app down
expect_code 0 orlop image prune --all --force
wait_until 30 takes "0 B?0 B" || fail "a tenant's image that was removed: $(orlop tenant ls)"

# Without the login the cause is said.
expect_code 0 orlop logout localhost:5000
expect_code 3 orlop -f "$test_dir/compose.yaml" -p app up
expect_match "the cause" "orlop login localhost:5000" "$out"

# A login that is new each time, as registries of clouds give them, is no new revision, and no way back.
import busybox
token() { printf '{"auths":{"reg.example":{"auth":"%s"}}}' "$(printf 'u:%s' "$1" | base64)" >"$DOCKER_CONFIG/config.json"; }
is() { # VALUE: what the container has
    cat >"$test_dir/tokens.yaml" <<<"services: {web: {image: reg.example/web:1, command: [sleep, '1000'], environment: {V: '$1'}, stop_grace_period: 0s}}"
}
expect_code 0 orlop image tag busybox reg.example/web:1
is 1 && token 1 && expect_code 0 orlop -f "$test_dir/tokens.yaml" -p tokens up
is 2 && expect_code 0 orlop -f "$test_dir/tokens.yaml" -p tokens up
token 2 && expect_code 0 orlop -f "$test_dir/tokens.yaml" -p tokens up
expect_match "the same app" "revision 2, nothing changed" "$out"
expect_code 0 orlop -p tokens app rollback
expect "the value of before" 1 "$(orlop -p tokens exec -T web sh -c 'echo $V' </dev/null)"
expect_code 0 orlop -p tokens down
expect_code 0 orlop image rm reg.example/web:1 busybox

# What is one's own is what a removal frees.
import busybox
expect_code 0 orlop system df -v
expect_match "its row" "^busybox:latest +sha256:[0-9a-f]{12} +0 B +[0-9.]+ MiB +no" "$out"
expect_match "the sum" "^images +1 +0 +[0-9.]+ MiB" "$out"

# A tar of ours is one that Docker's tools read.
expect_code 0 orlop image save -o "$test_dir/saved.tar" busybox
skopeo copy -q --insecure-policy "docker-archive:$test_dir/saved.tar" "oci:$test_dir/copy:2" || fail "skopeo cannot read what was saved"
for packed in saved.tar saved.tar.xz saved.tar.bz2; do
    case $packed in
    *.xz) xz -k "$test_dir/saved.tar" ;;
    *.bz2) bzip2 -k "$test_dir/saved.tar" ;;
    esac || fail "$packed"
    expect_code 0 orlop image rm busybox
    expect_code 0 orlop image load -i "$test_dir/$packed"
    expect "what was loaded of $packed" "Loaded image: busybox:latest" "$out"
done

# An image that lost its name long ago goes when another one comes; one that lost it now does not.
root() { mkdir -p "$test_dir/root"; echo "$1" >"$test_dir/root/file"; orlop image import -q "$test_dir/root" thing; }
old=$(root 1)
young=$(root 2)
root 3 >/dev/null
config=$(python3 -c 'import json, sys; print(json.load(open(sys.argv[1]))["config"]["digest"][7:])' "$ORLOP_STATE_DIR/images/blobs/sha256/${old#sha256:}")
touch -d '8 days ago' "$ORLOP_STATE_DIR/images/blobs/sha256/$config"
node_stop
node_start
root 4 >/dev/null
is_gone() { ! orlop image inspect "$1"; }
wait_until 20 is_gone "$old" || fail "garbage stays"
expect_code 0 orlop image inspect "$young"
