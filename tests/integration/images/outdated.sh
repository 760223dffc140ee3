#!/bin/bash
# `image outdated` against a real registry: it finds a moved tag, downloads no layer, and changes nothing.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/registry.sh
. "$test_root/tests/lib/registry.sh"
test_cleanup() { registry_stop_all; }
export DOCKER_CONFIG=$test_dir/docker ORLOP_CERTS_DIRS=$test_dir/certs.d
unset HTTP_PROXY HTTPS_PROXY ALL_PROXY http_proxy https_proxy all_proxy
host=localhost:5000
registry_start registry 5000 tls login
install -D "$test_dir/certs/ca.crt" "$ORLOP_CERTS_DIRS/$host/ca.crt"
cd "$test_dir" || exit 1
raw() { skopeo inspect --raw --tls-verify=false --creds "$registry_user:$registry_password" "docker://127.0.0.1:5000/$1"; }
# put_index TAG OTHER: an index with this machine's image from app:one, and OTHER for another platform
put_index() {
    local tag arch
    for tag in one "$2"; do
        arch=$([ "$tag" = one ] && dpkg --print-architecture || echo s390x)
        raw "app:$tag" >manifest
        jq -n --arg arch "$arch" --arg digest "sha256:$(sha256sum <manifest | cut -d ' ' -f 1)" --argjson size "$(wc -c <manifest)" \
            '{mediaType: "application/vnd.oci.image.manifest.v1+json", $digest, $size, platform: {os: "linux", architecture: $arch}}'
    done | jq -s '{schemaVersion: 2, mediaType: "application/vnd.oci.image.index.v1+json", manifests: .}' >index
    expect_code 0 curl -sS --fail-with-body --cacert certs/ca.crt -u "$registry_user:$registry_password" -X PUT --data-binary @index \
        -H 'Content-Type: application/vnd.oci.image.index.v1+json' "https://$host/v2/app/manifests/$1"
}
for put in busybox:one nginx:two redis:three busybox:moving; do registry_put registry 5000 "oci-archive:$images/${put%:*}.tar" "app:${put#*:}"; done
put_index multi two
node_start >/dev/null
import busybox
expect_code 0 orlop login $host -u "$registry_user" --password-stdin <<<"$registry_password"
cat >compose.yaml <<YAML
name: shop
x-idle: &idle {command: [sleep, 1d], stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}}
services:
  moving: {<<: *idle, image: "$host/app:\${TAG:-moving}"}
  multi: {<<: *idle, image: "$host/app:multi"}
  pinned: {<<: *idle, image: "$host/app@sha256:$(raw app:one | sha256sum | cut -d ' ' -f 1)"}
  imported: {<<: *idle, image: busybox}
YAML
expect_code 0 orlop up
states() { orlop image outdated "$@" --format json | jq -r 'sort_by(.service) | map(.service + "=" + .state) | join(" ")'; }
expect "at first" "imported=local moving=current multi=current pinned=pinned" "$(states --all)"

put_index multi three
registry_put registry 5000 "oci-archive:$images/nginx.tar" app:moving
before=$(registry_bytes registry) names=$(orlop image ls --format json | jq -c 'map([.name, .digest])')
expect "a moved tag, and an index that has changed only for another platform" "moving=outdated" "$(states)"
[ $(($(registry_bytes registry) - before)) -lt 65536 ] || fail "it has downloaded layers"
expect "the local tags" "$names" "$(orlop image ls --format json | jq -c 'map([.name, .digest])')"
expect_output 0 "nothing changed" orlop up
expect_code 0 orlop image pull $host/app:moving
expect "after a pull has moved the local tag" "moving=outdated" "$(states shop)"
expect_code 0 orlop up --pull always moving
expect_empty "after the update" states
expect_code 5 orlop image outdated none

registry_stop registry
expect_output 1 "moving .* unknown" orlop image outdated
