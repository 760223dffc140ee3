#!/bin/bash
# With buildx installed, a build either stores its image, or fails and prints the remedy. The remedy works.
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/docker.sh"
[ -x "$unpacked/../buildx" ] || unfetched
rm "$DOCKER_CONFIG/cli-plugins" && mkdir "$DOCKER_CONFIG/cli-plugins" "$test_dir/app" && cd "$test_dir/app" || exit 1
ln -s "$unpacked"/libexec/docker/cli-plugins/* "$DOCKER_CONFIG/cli-plugins"
ln -s "$unpacked/../buildx" "$DOCKER_CONFIG/cli-plugins/docker-buildx"
orlop dev --detach --docker-api || fail "dev --docker-api"
import busybox
echo 'services: {a: {build: ., image: built}}' >compose.yaml

for command in "build -t built ." "compose up --build"; do
    printf 'FROM busybox\nCMD echo %s\n' "$command" >Dockerfile
    read -ra words <<<"$command"
    if ! out=$(docker "${words[@]}" 2>&1); then
        echo "$out"
        expect_match "docker $command" DOCKER_BUILDKIT=0 "$out"
        DOCKER_BUILDKIT=0 quiet docker "${words[@]}"
    fi
    expect "the image" "$command" "$(docker run --rm --pull never built)"
done
