#!/bin/bash
# Backups omit some data, such as a volume that several apps use. If they had it before, that is a problem until the user
# accepts it, and its copy does not expire.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
site=$test_dir/site
test_cleanup() { umount -q "$site"/data/{photos,empty} 2>/dev/null; }
node_start >/dev/null
backup_local "$test_dir/repository"
expect_code 0 orlop backup setup "${repository[@]}" "${keep_one[@]}"

case_volume_becomes_shared() {
    notes_up
    notes_write saved
    expect_code 0 orlop backup run
    expect_code 0 orlop -p reader -f - up <<<'{volumes: {notes_data: {external: true}},
        services: {job: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL, volumes: ["notes_data:/data"]}}}'
    for _ in 1 2; do expect_output 1 "notes_data is no longer saved" orlop backup run; done
    wait_until 60 has_problem "no longer saved" || fail "no problem: $(orlop status)"
    expect_code 0 orlop -p reader down
    notes_write damaged
    expect_code 0 orlop restore notes --yes --from 3
    expect "the kept copy" saved "$(notes_read)"
    expect_code 0 orlop backup run
}

# The next cases continue from each other.
case_disk_replaces_a_directory() {
    import busybox
    mkdir -p "$site"/data/{photos,empty} "$test_dir/elsewhere"
    echo saved | tee "$site"/{film,data/word} >"$site/data/photos/word"
    echo "{name: site, services: {web: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL, environment: [V],
        volumes: ['$site/data:/data', '$site/film:/film:ro']}}}" | tee "$site/compose.yaml" >"$test_dir/elsewhere/compose.yaml"
    expect_code 0 orlop -f "$site/compose.yaml" up
    expect_code 0 orlop backup run
    expect_code 0 mount -t tmpfs disk "$site/data/empty"
    rm "$site/data/photos/word"
    expect_code 0 mount -t tmpfs disk "$site/data/photos"
    expect_output 1 "incomplete: site: .*mounted on its saved directory photos" orlop backup run
    expect_code 0 eval "$(grep -m1 'saved directory' <<<"$out" | cut -d'`' -f2)"
    expect_output 0 "not saved: site: .*mounted at empty, photos" orlop backup run
    expect_code 0 umount "$site"/data/{photos,empty}
}

case_read_only_file_grows() {
    truncate -s 257M "$site/film"
    for _ in 1 2; do expect_output 1 "film is no longer saved .*over 256 MiB" orlop backup run; done
    expect_code 0 orlop data rm "$site/film"
    expect_code 0 orlop backup run
}

case_bind_mount_leaves_the_project() {
    expect_output 1 "app site uses this data" orlop data rm "$site/data"
    V=2 expect_code 0 orlop -f "$test_dir/elsewhere/compose.yaml" up
    echo damaged >"$site/data/word"
    expect_output 1 "data is no longer saved .*outside the project" orlop backup run
    expect_code 0 orlop restore site --yes --from latest --no-snapshot
    expect "the kept copy" saved "$(cat "$site/data/word")"
    expect_code 0 orlop data rm "$site/data"
    expect_code 0 orlop backup run
}
run_cases "$@"
