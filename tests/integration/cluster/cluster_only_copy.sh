#!/bin/bash
# Retiring a node loses no data without --force, and what is stuck blocks nothing else.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 3 1
cd "$test_dir" || exit 1
o() { on 1 orlop "$@"; }
app() { # NAME SERVICE-KEYS [TOP-LEVEL-KEYS]
    printf 'name: %s\nservices:\n  s: {image: busybox, stop_signal: SIGKILL, %s}\n%s\n' "$1" "$2" "${3-}" >"$1.yaml"
}
running() { [ "$(o -p "$1" ps --status running -q | wc -l)" = "$2" ]; }
o image import "$images/busybox.tar" busybox >/dev/null || fail "import"
expect_code 0 o backup state --unencrypted empty.backup

replicas='command: [sleep, infinity], deploy: {replicas: 3}'
app db "$replicas, volumes: ['data:/data']" "volumes: {data: {name: 'data-{{.Task.Slot}}'}}"
app web "$replicas"
expect_code 0 o -f db.yaml up --wait
expect_code 0 o -f web.yaml up --wait
# The worker with the lowest slot, so that at least one replica is placed after it.
read -r name node < <(o -p db ps --format '{{.Name}} {{.Node}}' | sort | grep -v ' m1$')
volume=data-${name##*-}
for i in 1 2 3; do expect_code 0 o -p web exec -T --index $i s sh -c "echo saved-$i >/own"; done
expect_code 0 o -p web snapshot create --name files
expect_code 0 o -p db down
expect_code 0 o -p web down

echo "restore and drain list the data of apps that are down"
expect_code 1 o restore empty.backup
expect_match "restore" "snapshot files, volume data-1.*--force" "$out"
expect_code 0 o node drain "$node"
expect_match "drain" "volume $volume" "$out"
expect_match "drain" "snapshot files" "$out"

echo "a rollback avoids the drained node"
expect_code 0 o restore web --from files --no-snapshot --yes
for i in 1 2 3; do expect "restored file" saved-$i "$(o -p web exec -T --index $i s cat /own)"; done

echo "node rm needs --force"
machine_kill "${node#m}"
is_down() { o node ls | grep -Eq "^$node +down"; }
wait_until 60 is_down || fail "$node stays up"
expect_code 1 o node rm "$node"
expect_match "rm" "only copy of .*volume $volume.*--force" "$out"

echo "commands that need the node name it"
for command in "volume rm $volume" "snapshot export files files.snapshot" "snapshot copy files m1" "clone web copy --snapshot files"; do
    # shellcheck disable=SC2086 # several words
    expect_code 1 o $command
    expect_match "$command" "on node $node, which is down: start" "$out"
done

echo "the other replicas start without it"
expect_code 0 o -f db.yaml up -d
wait_until 60 running db 2 || fail "not 2 of 3: $(o why db)"
expect_code 0 o node rm --force "$node"
expect_match "the result" "removed node $node" "$out"
expect_match "rm --force" "volume $volume" "$out"
eventually "volume $volume was on node $node, which was removed" o why db
running db 2 || fail "a replica has started empty: $(o -p db ps)"
expect_code 0 o volume rm "$volume"
wait_until 60 running db 3 || fail "not 3 of 3: $(o why db)"

echo "a snapshot is usable without one container's files"
expect_match "state" partial "$(o -p web snapshot ls)"
expect_code 0 o snapshot export files files.snapshot
expect_match "export" "not included: the files of containers" "$out"
expect_code 0 o snapshot import files.snapshot --name imported
expect_code 0 o snapshot copy files m1
expect_match "state after a copy" "^files .*partial" "$(o -p web snapshot ls)"
expect_code 0 o clone web copy --snapshot files

echo "a failing run does not block its schedule"
job() {
    app job "command: ['$1'], deploy: {restart_policy: {condition: on-failure, delay: $2}}, x-orlop: {schedule: '@every 1s', keep: 100}"
    expect_code 0 o -f job.yaml up -d
}
history_has() { o -p job job history s | grep -q "$1"; }
job false 1h
wait_until 60 history_has run-1 || fail "no run"
job false 10ms
wait_until 60 history_has "the job has been updated" || fail "the outdated run stays: $(o why job)"
wait_until 60 history_has "kept failing" || fail "retries have no limit: $(o why job)"
job true 10ms
wait_until 60 history_has completed || fail "the repaired job does not run: $(o why job)"

echo "join does not delete a standalone machine's snapshots"
machine_boot 4
on 4 orlop image import "$images/busybox.tar" busybox >/dev/null || fail "import"
expect_code 0 on 4 orlop -f web.yaml up --wait
expect_code 0 on 4 orlop -p web snapshot create --name local
expect_code 0 on 4 orlop -p web down
expect_code 0 on 4 orlop tenant create acme --isolation container
acme() { on 4 orlop --tenant acme -p notes "$@"; }
expect_code 0 acme -f - up <<<'services: {db: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, volumes: [/data]}}'
expect_code 0 acme exec -T db touch /data/table </dev/null
expect_code 0 acme snapshot create --name theirs
expect_code 0 acme down
token=$(o token create --role node 2>/dev/null) || fail "token"
expect_code 1 on 4 orlop join "$(address 1)" --token "$token"
expect_match "join" "only copy of snapshot local" "$out"
expect_match "a tenant's" "only copy of snapshot theirs of tenant acme" "$out"
expect_match "of removed containers" "only copy of snapshot notes-removed-" "$out"
expect_code 0 on 4 orlop join "$(address 1)" --token "$token" --force
