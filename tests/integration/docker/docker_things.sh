#!/bin/bash
# Docker's API around containers, with the program `docker`: images that are built or made of them, a registry, changes in place, pruning.
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/registry.sh"
. "$test_root/tests/lib/docker.sh"
command -v docker >/dev/null || { echo "SKIP: needs the program docker"; exit 77; }
test_cleanup() { registry_stop_all; }
began=$(date +%s)

registry_start reg 5000 login
orlop dev --detach --docker-api || fail "dev --docker-api"
import busybox

# Images of a container.
quiet docker run -d --name web --init -e KEPT=yes busybox sleep inf
quiet docker exec web sh -c 'echo written >/file'
expect "docker export" written "$(docker export web | tar -xO --wildcards '*file' --no-wildcards-match-slash --exclude='*/*/*')"
image=localhost:5000/team/made:1
quiet docker commit -m why -c 'CMD cat /file; echo $KEPT' -c 'LABEL made=here' web $image
expect "it goes on after its commit" "went on" "$(docker exec web echo went on)"
expect "docker commit" "written yes" "$(docker run --rm $image | xargs)"
expect "docker history" "orlop commit why" "$(docker history --format '{{.CreatedBy}} {{.Comment}}' $image)"
expect_code 1 docker commit -c 'RUN true' web
expect_match "a change that is none" "invalid or unsupported instruction 'RUN true'" "$out"
docker export web | quiet docker import - flat:1
expect "docker import" written "$(docker run --pull never --rm flat:1 cat /file)"
# An image's config is a stranger's.
mkdir "$test_dir/odd" && cd "$test_dir/odd" && echo odd >file && tar -cf layer.tar file || fail "a layer"
echo '[{"Config":"config.json","RepoTags":["odd:1"],"Layers":["layer.tar"]}]' >manifest.json
printf '{"config":{},"rootfs":{"type":"layers","diff_ids":["sha256:%s"]},"history":[%s0]}' \
    "$(sha256sum layer.tar | cut -c-64)" "$(yes 0, | head -n 40000 | tr -d '\n')" >config.json
tar -c config.json manifest.json layer.tar | quiet docker load
cd - >/dev/null || fail "cd"
expect_code 1 docker history -q odd:1
expect_match "a config that would take the worker's memory" "more than 32768 values" "$out"
quiet docker rmi -f odd:1

# A registry.
expect_code 1 docker login -u "$registry_user" --password-stdin localhost:5000 <<<wrong
expect_code 1 docker push $image
quiet docker login -u "$registry_user" --password-stdin localhost:5000 <<<"$registry_password"
quiet docker push $image
digest=$(docker inspect -f '{{.Id}}' $image)
expect_match "docker push" "digest: $digest" "$(cat "$test_dir/out")"
quiet docker rmi flat:1
auth=$(printf '{"username":"%s","password":"%s"}' "$registry_user" "$registry_password" | basenc -w0 --base64url)
expect_match "what its name means there" "\"digest\":\"$digest\"" \
    "$(curl -sS --unix-socket "$ORLOP_RUN_DIR/docker.sock" -H "X-Registry-Auth: $auth" http://d/distribution/$image/json)"

# Builds, by Buildah; this one's base comes from the registry, with the client's login.
if command -v buildah >/dev/null; then
    mkdir "$test_dir/context" && cd "$test_dir/context" || fail "a context"
    printf 'FROM busybox\nRUN echo begun; sleep inf\n' >Dockerfile
    docker build --network none . >"$test_dir/out" 2>&1 &
    client=$!
    wait_until 60 grep '^begun' "$test_dir/out" || fail "a build says nothing before its end"
    kill $client && wait $client
    ended() { prints_nothing ls "$ORLOP_STATE_DIR/contexts" && flock -n "$ORLOP_STATE_DIR/build/lock" true; }
    wait_until 60 ended || fail "a build goes on without its client"
    head -c 3000000 /dev/urandom >large
    printf '%s\n' "FROM $image" 'ARG A' 'COPY large /' 'RUN echo "$A" >/arg; echo of a step' >Dockerfile
    quiet docker rmi $image
    quiet docker build --network none -t built -t built:2 --build-arg 'A=$B' --label l=m .
    expect_match "what a step prints" "^of a step$" "$(cat "$test_dir/out")"
    expect "docker build" "\$B $(md5sum <large)" "$(docker run --pull never --rm built:2 sh -c 'cat /arg; md5sum </large' | paste -sd' ')"
    expect "its label" m "$(docker inspect -f '{{.Config.Labels.l}}' built)"
    printf 'FROM busybox\nRUN exit 3\n' >Dockerfile
    expect_code 3 docker build --network none --compress .
    expect_match "a step that fails" "RUN exit 3.*exit status 3" "$(tail -1 <<<"$out")"
    printf 'FROM busybox\nRUNN x\n' >Dockerfile
    expect_code 1 docker build --network none .
    expect_match "a misspelt word" ':2:1: unknown instruction RUNN$' "$out"
    expect_code 1 docker build --memory 1g .
    expect_match "what has no place" "memory is not supported by Orlop" "$out"
    quiet docker builder prune -af
    [ ! -e "$ORLOP_STATE_DIR/build/cache" ] || fail "docker builder prune"
    quiet docker rmi built built:2
    cd / || fail cd
else
    skip_case "builds: needs buildah"
fi

# In place: it keeps its id and its files.
quiet docker network create --subnet 10.99.0.0/24 --label keep=no side
id=$(docker inspect -f '{{.Id}}' web)
quiet docker stop web
quiet docker update --memory 64m --restart on-failure:2 web
quiet docker network connect --alias other --ip 10.99.0.9 side web
expect_code 1 docker network connect side web
expect_code 1 docker network connect nowhere web
quiet docker network disconnect bridge web
expect "it has not started by that" exited "$(docker inspect -f '{{.State.Status}}' web)"
quiet docker start web
expect "docker update" "$id 67108864 on-failure" "$(docker inspect -f '{{.Id}} {{.HostConfig.Memory}} {{.HostConfig.RestartPolicy.Name}}' web)"
expect_match "and so the kernel has it" "/ 64MiB" "$(docker stats --no-stream --format '{{.MemUsage}}' web)"
expect_code 1 docker update --memory 96m --cpuset-cpus 1000 web
expect_match "limits that the node refuses" "keeps its previous limits" "$out"
expect_match "and why" "cpuset 1000 is not available on this node" "$out"
expect "are not kept" "67108864 ." "$(docker inspect -f '{{.HostConfig.Memory}} {{.HostConfig.CpusetCpus}}.' web)"
expect_match "nor any of them in the kernel" "/ 64MiB" "$(docker stats --no-stream --format '{{.MemUsage}}' web)"
expect "its files, and its one address" "written 10.99.0.9/24" "$(docker exec web sh -c "cat /file; ip -o -4 addr show scope global | awk '{print \$4}'" | xargs)"
quiet docker create --name fresh --label keep=no -v named:/named busybox nslookup other
quiet docker network connect side fresh
quiet docker network disconnect bridge fresh
expect_match "one that has never run finds it there" "10.99.0.9" "$(docker start -a fresh)"

# What takes room, and what nobody uses.
expect "docker system df" "Images 2 1 Containers 2 1 Local Volumes 1 1" "$(docker system df --format '{{.Type}} {{.TotalCount}} {{.Active}}' | head -3 | xargs)"
expect_match "a container's own files, and with its image" "^[1-9][0-9]* [1-9][0-9][0-9][0-9][0-9][0-9][0-9]*$" "$(docker inspect -s -f '{{.SizeRw}} {{.SizeRootFs}}' web)"
expect_match "in a list, too" "^[1-9].*virtual [1-9]" "$(docker ps -s --filter name=web --format '{{.Size}}')"
quiet docker create --name kept --label keep=yes busybox true
quiet docker network create --label keep=no idle
quiet docker network create --label keep=yes wanted
quiet docker volume create --label keep=no idle
unnamed=$(docker volume create)
quiet docker container prune -f --filter until=1h
expect "none is so old" "fresh kept web" "$(docker ps -a --format '{{.Names}}' | sort | xargs)"
quiet docker container prune -f --filter 'label!=keep=yes'
expect "docker container prune" "kept web" "$(docker ps -a --format '{{.Names}}' | sort | xargs)"
expect "docker network prune" "Deleted Networks: idle" "$(docker network prune -f --filter label=keep=no | xargs)"
expect_match "docker volume prune" "^Deleted Volumes: $unnamed Total" "$(docker volume prune -f | xargs)"
expect_match "and with names" "^Deleted Volumes: idle Total" "$(docker volume prune -af --filter label=keep | xargs)"
quiet docker image prune -af --filter label=made=elsewhere
quiet docker inspect $image
expect_match "docker image prune" "deleted: $digest" "$(docker image prune -af --filter label=made=here)"
quiet docker system prune -f
expect "docker system prune" "web side" "$( (docker ps -a --format '{{.Names}}' && docker network ls -f type=custom --format '{{.Name}}') | xargs)"
expect "events of networks" "create destroy" "$(docker events --since "$began" --until "$(date +%s.%N)" --filter network=idle --format '{{.Action}}' | xargs)"
expect_code 1 docker events --filter type=plugin
