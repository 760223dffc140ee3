#!/bin/bash
# What `orlop up` runs, `docker compose up` runs by Docker's API, and both say the same of it.
# ORLOP_DOCKER_COMPOSE=long, or names of tests as arguments: the Compose files that those tests write, too.
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/docker.sh"
docker compose version >/dev/null 2>&1 || unfetched
[ "${ORLOP_DOCKER_COMPOSE-}" != long ] || set -- compose lifecycle life oneoff policies replicas volumes confinement
orlop dev --detach --docker-api || fail "dev --docker-api"
import busybox nginx redis shop-api

# What a program finds in its container. Its host's name and its addresses are each one's own.
inside='id; pwd; env | grep -v ^HOSTNAME= | sort; grep "^CapEff\|^NoNewPrivs\|^Seccomp:" /proc/self/status; ulimit -n
    ls /sys/class/net; cut -d" " -f5,6 /proc/self/mountinfo | cut -d, -f1 | sort'
# told PROGRAM...: of each container of the project `same`.
told() {
    local name state
    "$@" -p same ps -a --format '{{.Name}} {{.State}} {{.Service}} {{.Image}} {{.Health}} {{.ExitCode}} {{.Ports}}' |
        sed -E 's/:[3-6][0-9]{4}->/:chosen->/g; s/,? [0-9]+\/(tcp|udp)//g; s/ +$//' | sort | while read -r name state rest; do
        echo "$name $state $rest"
        [ "$state" != running ] || docker exec "$name" sh -c "$inside" 2>/dev/null </dev/null | sed "s/^/$name: /"
    done
}
same() { told docker compose >"$test_dir/docker.said" && cmp -s "$test_dir/orlop.said" "$test_dir/docker.said"; }
# compare FILE [CHECK...]: false where they differ.
compare() {
    quiet orlop up -d --wait -p same -f "$1"
    "${@:2}" || fail "$1 by orlop"
    told orlop >"$test_dir/orlop.said"
    quiet orlop down -v -t 0 -p same
    local code=0
    docker compose -p same -f "$1" up -d --no-build --pull never >"$test_dir/out" 2>&1 || { tail -n 2 "$test_dir/out"; code=1; }
    [ $code != 0 ] || wait_until 60 same || { diff "$test_dir/orlop.said" "$test_dir/docker.said"; code=1; }
    [ $code != 0 ] || "${@:2}" || fail "$1 by docker compose"
    quiet docker compose -p same -f "$1" down -v -t 0
    expect_empty "nothing is left of $1" eval 'docker ps -aq && docker volume ls -q && docker network ls -qf type=custom'
    return $code
}

serves() { curl -fsS http://127.0.0.1:8080/api/ >/dev/null; }
compare "$test_root/deploy/examples/shop/compose.yaml" serves || fail "the shop"
compare "$test_root/tests/integration/compose/compose/compose.yaml" true || fail "compose/compose.yaml"

# Many of those are meant to fail, or to be changed by their test first; or have what Docker Compose does not read.
# Not among them: listings, whose replicas share a published port, as Docker's cannot.
differ=
for name in "$@"; do
    mkdir "$test_dir/$name" && cd "$test_dir/$name" || fail "a folder"
    awk -v name="$name" "/^YAML\$/ {to = \"\"} to {print >to} /<<'YAML'/ {to = name \"-\" NR \".yaml\"}" "$test_root"/tests/integration/*/"$name.sh"
    for file in *.yaml; do
        if ! docker compose -f "$file" config -q >/dev/null 2>&1; then
            echo "$file: Docker Compose does not read it"
        elif ! timeout 60 orlop up -d --wait -p same -f "$file" >/dev/null 2>&1; then
            echo "$file: it does not come up by itself"
            orlop down -v -t 0 -p same >/dev/null 2>&1
        elif compare "$file" true; then
            echo "$file: the same"
        else
            differ="$differ $file"
        fi
    done
done
expect "files of which they say something else" "" "$differ"
