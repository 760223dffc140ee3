#!/bin/bash
# A cluster restore keeps the data that it replaces, or names it and needs the user's consent.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
exec </dev/null
mkdir "$test_dir/notes" && cd "$test_dir/notes" || exit 1
node_start >/dev/null
backup_local "$test_dir/repository"
restore() { orlop restore --cluster "$@" "${repository[@]}"; }
import busybox
echo '{volumes: {data: {}}, services: {db: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL,
    volumes: ["data:/data", "./files:/files", /anonymous]}}}' >compose.yaml
write_all() { expect_code 0 notes_exec sh -c "echo $1 | tee /data/word /files/word /anonymous/word"; }
expect_code 0 orlop up
write_all saved
expect_code 0 orlop backup setup --schedule "$never" "${repository[@]}"
expect_code 0 orlop backup run
write_all newer

# The cases run in order.
case_running_app() {
    expect_code 0 orlop volume create unrelated
    expect_code 0 orlop snapshot create --name recent notes
    eventually anonymous orlop data ls
    expect_output 2 "use --yes" restore --force
    local plan=$out item
    for item in "volume notes_data" "host path $PWD/files" "anonymous volumes of notes-db-1" "snapshot recent"; do
        expect_match "the plan" "will be lost: $item" "$plan"
    done
    expect_absent "the plan" unrelated echo "$plan"
}

new_cluster_with_old_volumes() {
    expect_code 0 orlop down
    node_stop
    find "$ORLOP_STATE_DIR" -mindepth 1 -maxdepth 1 ! -name volumes -exec rm -rf {} +
    rm -rf "$ORLOP_RUN_DIR"
    node_start >/dev/null
}

case_volume_of_earlier_cluster() {
    new_cluster_with_old_volumes
    rm -r files
    expect_output 0 "volume notes_data .* kept as snapshot" restore
    expect "the restored volume" saved "$(notes_read)"
    expect_code 0 orlop restore notes --no-snapshot --from "$(orlop snapshot ls -q)"
    expect "the kept volume" newer "$(notes_read)"
    orlop restore notes --accept >/dev/null 2>&1 # the restore may be over already
}

case_host_path_of_earlier_cluster() {
    write_all newer
    new_cluster_with_old_volumes
    expect_output 1 "has data already" restore --yes
    expect_output 2 "will be lost: host path $PWD/files" restore --force
    expect "the host path" newer "$(cat files/word)"
    expect_code 0 restore --force --yes
    expect "the restored data" "saved saved" "$(notes_read) $(cat files/word)"
}

run_cases "$@"
