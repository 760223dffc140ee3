#!/bin/bash
# `orlop migrate`, with Docker's own clients. In the place of its engine is a second Orlop, on machine 1.
. "$(dirname "$0")/../../lib/cluster.sh"
. "$test_root/tests/lib/docker.sh"
[ -d "$unpacked" ] || unfetched
own_socket=$DOCKER_HOST DOCKER_HOST=unix://$test_dir/1/run/docker.sock
ORLOP_DOCKER_API=1 machine_boot 1
on 1 orlop image import "$images/redis.tar" redis >/dev/null || fail "import redis"
orlop dev --detach --docker-api >/dev/null || fail "orlop dev"
mkdir -p "$test_dir"/{notes/gate,bin} && cd "$test_dir/notes" || fail "no folder"

says() { expect_match "${FUNCNAME[1]}" "$1" "$out"; }
in_docker() { docker ps --filter "label=$1" --format '{{.Names}}' | sort | xargs; }
project() { in_docker com.docker.compose.project=notes; }
policy() { docker inspect -f '{{.HostConfig.RestartPolicy.Name}}' notes-db-1; }
phase_is() { grep -qs "\"Phase\": \"$1\"" "$ORLOP_STATE_DIR/migrations/notes.json"; }
has() { [ "$("${@:3}" redis-cli get "$1")" = "$2" ]; } # KEY VALUE COMMAND...
folder() { "$1" volume inspect -f '{{.Mountpoint}}' notes_data; }
# All about the files in odd/ but for their inodes and the blocks that they take.
odd_files() {
    (cd "$1/odd" && find . -printf '%p %y %U:%G %m %n %s %T@ %l\n' | grep -v '^\. ' | sort && stat -c '%u:%g %a' .. &&
        python3 -c 'import os; print(os.getxattr("file", "user.colour"), os.stat("holes").st_blocks)')
}
# killed_at PROGRAM WORD COMMAND...: it is killed when PROGRAM has been run with WORD.
killed_at() {
    printf '#!/bin/bash\n%q "$@" || exit\n[[ " $* " != *" %s "* ]] || kill -9 $PPID\n' "$(command -v "$1")" "$2" >"$test_dir/bin/$1"
    chmod +x "$test_dir/bin/$1"
    expect_code 137 env PATH="$test_dir/bin:$PATH" "${@:3}"
    rm "$test_dir/bin/$1"
}

cat >compose.yaml <<'EOF'
services:
  db:
    image: redis
    volumes: ["data:/data", "./gate:/gate:ro"]
    environment: {WORD: "${WORD-}"}
    healthcheck: {test: [CMD, test, -e, /gate/open], interval: 300ms, retries: 1000}
    restart: always
  cache: # has the image's anonymous volume, and no node until db is healthy
    image: redis
    depends_on: {db: {condition: service_healthy}}
volumes:
  data:
EOF
touch gate/open
export WORD='pa$s'
quiet docker compose up --wait --pull never
quiet docker exec notes-db-1 redis-cli set greeting hello
quiet docker exec notes-cache-1 redis-cli set kept too
old=$(folder docker)
mkdir "$old/odd" && (cd "$old/odd" && echo text >file && ln file twin && ln -s /nowhere link && mkfifo pipe && truncate -s 8M holes &&
    mkdir -m 0500 shut && chown -h 123:456 file link && chmod 4750 file && python3 -c 'import os; os.setxattr("file", "user.colour", b"red")') ||
    fail "odd files"

refusals() {
    expect_code 2 orlop migrate --host "$own_socket" notes && says "is Orlop's own socket"
    expect_code 2 orlop migrate --host "$test_dir/1/run/docker.sock" notes && says 'is not unix://'
    expect_code 5 orlop migrate --undo notes && says 'no migration of notes'
    expect_code 5 orlop migrate nothing && says 'no Compose project nothing'
    quiet docker run -d --pull never --name stranger --network notes_default -v notes_data:/mnt redis
    expect_code 1 orlop migrate notes
    says 'stranger is not part of the app and may write to the volume notes_data'
    says "stranger stays in Docker's network notes_default"
    quiet docker rm -fv stranger
    expect_code 0 orlop migrate --dry-run notes && says "files: +$PWD/compose.yaml$"
    expect_empty "images after a dry run" orlop image ls -q
    expect_code 0 orlop migrate && says 'notes +compose +2 +2 +not started'
}

# Before anything has started, the copies go too.
killed_and_undone() {
    killed_at cp -aT orlop migrate notes
    expect_empty "in Docker" project
    expect_code 1 orlop migrate --confirm notes && says 'interrupted while copying'
    expect_code 0 orlop migrate --undo notes
    expect "in Docker" "notes-cache-1 notes-db-1" "$(project)"
    expect_empty "apps and volumes" eval 'orlop app ls -q && orlop volume ls -q'
}

# Nothing starts on a part of the volumes.
started_by_hand() {
    killed_at cp "$old/." orlop migrate notes && says 'interrupted, it stays down'
    expect_code 0 orlop why && says 'notes-db-1: .*not copied all volumes.*orlop migrate notes'
    orlop up db >/dev/null 2>&1 && fail "up has succeeded"
    eventually 'not yet copied from Docker.*orlop migrate notes' orlop why
    expect_empty "running containers" orlop ps --status running -q

    expect_code 0 orlop migrate notes
    wait_until 60 has greeting hello orlop exec db || fail "the data has not arrived"
    wait_until 60 has kept too orlop exec cache || fail "the anonymous volume has not arrived"
    expect_code 0 orlop migrate --undo notes
    quiet orlop volume prune -af
}

# As a container could that has the project's folder: after the plan, before it stops.
changed_meanwhile() {
    cp compose.yaml before.yaml
    printf '#!/bin/bash\n[[ " $* " != *" stop "* ]] || sed "s/^  cache:.*/&\\n    user: nobody/" before.yaml >compose.yaml\nexec %q "$@"\n' \
        "$(command -v docker)" >"$test_dir/bin/docker"
    chmod +x "$test_dir/bin/docker"
    expect_code 1 env PATH="$test_dir/bin:$PATH" orlop migrate notes && says 'have changed since the plan'
    rm "$test_dir/bin/docker" && mv before.yaml compose.yaml
    expect "in Docker" "notes-cache-1 notes-db-1" "$(project)"
}

never_ready() {
    rm gate/open
    expect_code 6 orlop migrate --wait-timeout 1 notes && says 'notes is back in Docker'
    touch gate/open
    expect "in Docker" "notes-cache-1 notes-db-1" "$(project)"
    expect "restart" always "$(policy)"
    expect_code 1 orlop migrate notes && says 'volume notes_data already exists in Orlop'
    quiet orlop volume prune -af
}

killed_and_finished() {
    killed_at docker stop orlop migrate notes
    expect_code 1 env WORD=other orlop migrate notes && says 'changed during the migration'
    killed_at cp "$old/." orlop migrate notes
    touch "$(folder orlop)/half"
    rm gate/open
    "$ORLOP_BUILD/cli/orlop" migrate notes >/dev/null 2>&1 &
    local mover=$!
    wait_until 60 phase_is starting || fail "it does not come to the start"
    kill -9 $mover && wait $mover 2>/dev/null
    touch gate/open
    expect_code 0 orlop migrate notes && says 'interrupted while starting'
    wait_until 60 has greeting hello orlop exec db || fail "the named volume has not arrived"
    wait_until 60 has kept too orlop exec cache || fail "the anonymous volume has not arrived"
    [ ! -e "$(folder orlop)/half" ] || fail "something stays of a copy that was cut short"
    expect "files" "$(odd_files "$old")" "$(odd_files "$(folder orlop)")"
    expect_empty "in Docker" project
    expect "restart" no "$(policy)"
}

undone() {
    quiet orlop exec db redis-cli set greeting written-since
    quiet orlop exec cache redis-cli set kept written-since
    expect_code 0 orlop migrate --undo notes && says "remains in Orlop's volumes:.* notes_cache-1_"
    expect "volumes with what was written since" 2 "$(grep -rla written-since "$ORLOP_STATE_DIR/volumes" | wc -l)"
    wait_until 60 has greeting hello docker exec notes-db-1 || fail "Docker has not its data"
    quiet orlop volume prune -af
}

# The file means something else without the variable.
made_of_what_runs() {
    unset WORD
    expect_code 0 orlop migrate notes && says 'differ from the running app: db: the variable WORD'
    [[ $out != *'pa$s'* ]] || fail "a value is shown: $out"
    expect "its mode" 600 "$(stat -c %a notes/compose.yaml)"
    expect "the variable" 'pa$s' "$(orlop exec db sh -c 'echo "$WORD"')"
    wait_until 60 has greeting hello orlop exec db || fail "the data has not arrived"
    expect_code 0 orlop up -f notes/compose.yaml && says 'nothing changed'
    quiet docker start notes-db-1
    expect_code 1 orlop migrate --confirm notes && says 'started in Docker again'
    quiet docker stop notes-db-1
    killed_at docker rm orlop migrate --confirm notes
    expect_code 1 orlop migrate --undo notes && says 'too late'
    expect_code 0 orlop migrate --confirm notes && says 'docker volume rm.* notes_data'
    expect_empty "Docker's containers" docker ps -aq
    [ -s "$old/dump.rdb" ] || fail "Docker's volume is gone"
    quiet orlop down -v
    expect_empty "volumes after down -v" orlop volume ls -q
}

stack() {
    local name
    echo -n sesame >password
    cat >stack.yaml <<'EOF'
version: "3.8"
services:
  db:
    image: redis
    volumes: ["data:/data"]
    ports: ["6400:6379"]
    secrets: [password]
volumes:
  data:
secrets:
  password: {file: password}
EOF
    quiet docker stack deploy --detach --resolve-image never -c stack.yaml shop
    runs() { name=$(in_docker com.docker.stack.namespace=shop) && [ -n "$name" ]; }
    wait_until 60 runs && wait_until 60 docker exec "$name" redis-cli set greeting hi || fail "the stack does not run"
    expect_code 1 orlop migrate shop && says 'does not reveal the secret shop_password'
    quiet bash -o pipefail -c "$(sed -n 's/.*Copy it: //p' <<<"$out")"
    expect_code 0 orlop migrate shop
    wait_until 60 has greeting hi orlop exec -p shop db || fail "the stack's data has not arrived"
    expect "the secret" sesame "$(orlop exec -p shop db cat /run/secrets/password)"
    expect "by Swarm's name" PONG "$(orlop exec -p shop db redis-cli -h shop_db ping)"
    expect "in Swarm" "0/0" "$(docker service ls --format '{{.Replicas}}{{.Ports}}')"
    expect_code 0 orlop migrate --undo shop
    wait_until 60 runs && wait_until 60 has greeting hi docker exec "$name" || fail "the stack is not back"
    expect_match "its port" 6400 "$(docker service ls --format '{{.Ports}}')"
}

for part in refusals killed_and_undone started_by_hand changed_meanwhile never_ready killed_and_finished undone made_of_what_runs stack; do
    echo "== $part"
    $part
done
