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

# An explicit builder starts. Its image stands in for BuildKit, whose only use here is buildx's readiness check.
printf 'FROM busybox\nRUN echo "#!/bin/sh" >/bin/buildctl && chmod +x /bin/buildctl\nENTRYPOINT ["sh", "-c", "sleep inf"]\n' >Dockerfile
DOCKER_BUILDKIT=0 quiet docker build -t 127.0.0.1:1/kit .
quiet docker buildx create --name ci --driver docker-container --driver-opt image=127.0.0.1:1/kit --bootstrap
expect "the builder" running "$(docker inspect -f '{{.State.Status}}' buildx_buildkit_ci0)"

# This is the implicit builder of a context named node0.
expect_output 1 DOCKER_BUILDKIT=0 docker create --name buildx_buildkit_node0 127.0.0.1:1/kit
