#!/bin/bash
# Backups save a volume that several apps use. They omit large read-only files. If they had one before, that is a problem
# until the user accepts it, and its copy does not expire.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
site=$test_dir/site
test_cleanup() { umount -q "$site"/data/{photos,empty} 2>/dev/null; }
node_start >/dev/null
backup_local "$test_dir/repository"
expect_code 0 orlop backup setup "${repository[@]}" "${keep_one[@]}"

# An app that sorts before the owner of the volume, marks it in its snapshot hook, and is slow to stop.
agent_up() {
    expect_code 0 orlop -p agent -f - up <<<"{volumes: {notes_data: {external: true}, own: {}},
        services: {job: {image: busybox, command: [sleep, inf], stop_grace_period: 4s, volumes: ['notes_data:/data', 'own:/own'],
            x-orlop: {snapshot: {before: 'touch /data/flushed'}}}}}"
}
agent_read() { wait_until 60 orlop -p agent exec -T job true && orlop -p agent exec -T job cat /data/word; }

case_shared_volume() {
    notes_up
    agent_up
    notes_write saved
    expect_code 0 orlop backup run
    expect_absent "the report" "not saved.*notes_data" echo "$out"
    expect_absent "the status" notes_data orlop backup status
    expect_code 0 plain_restic dump --tag app=notes latest /notes/volume-notes_data/data/flushed
    expect_absent "the other app's data" notes_data plain_restic ls --tag app=agent latest

    notes_write changed
    expect_output 0 "omitting volume notes_data, which is saved with app notes" orlop restore agent --yes --from latest
    expect_output 1 "app agent now uses volume notes_data; run .orlop -p agent stop" orlop restore notes --yes --from latest
    expect "the data after both" changed "$(notes_read)"
    expect_code 0 orlop backup verify notes
    expect_code 0 orlop -p agent stop
    expect_output 0 "app agent also uses volume notes_data" orlop restore notes --yes --from latest
    expect_code 0 orlop -p agent start
    expect "the restored data" saved "$(agent_read)"

    node_stop
    rm -rf "$ORLOP_STATE_DIR" "$ORLOP_RUN_DIR"
    node_start >/dev/null
    expect_code 0 orlop restore --cluster --yes "${repository[@]}"
    expect "the data in a new cluster" "saved saved" "$(notes_read) $(agent_read)"
    notes_write changed
    expect_code 0 orlop restore --cluster --yes --force --again "${repository[@]}"
    expect "the data after a restore over both apps" saved "$(agent_read)"
    expect_code 0 orlop backup setup --adopt-backups
}

case_owner_has_backups_off() {
    import busybox
    expect_code 0 orlop -p notes -f - up <<<'{volumes: {data: {}}, services: {db: {image: busybox, command: [sleep, inf],
        stop_signal: SIGKILL, volumes: ["data:/data"], x-orlop: {backup: false}}}}'
    agent_up
    notes_write wanted
    expect_code 0 orlop backup run
    expect "the saved data" wanted "$(plain_restic dump --tag app=agent latest /agent/volume-notes_data/data/word)"
    expect_code 0 orlop -p agent down -v
    expect_code 0 orlop -p notes down -v
}

# The next cases continue from each other.
case_disk_replaces_a_directory() {
    import busybox
    mkdir -p "$site"/data/{photos,empty} "$test_dir/elsewhere"
    echo saved | tee "$site"/{film,data/word} >"$site/data/photos/word"
    echo "{name: site, services: {web: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL, environment: {V: 1},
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
    sed -i 's/V: 1/V: 2/' "$test_dir/elsewhere/compose.yaml"
    expect_code 0 orlop -f "$test_dir/elsewhere/compose.yaml" up
    echo newer >"$site/data/word"
    expect_code 0 orlop backup run
    echo damaged >"$site/data/word"
    expect_code 0 orlop restore site --yes --from latest --no-snapshot
    expect "the restored file" newer "$(cat "$site/data/word")"
}
run_cases "$@"
