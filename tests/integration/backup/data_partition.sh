#!/bin/bash
# While a node is cut off, backups save the rest. What diverges on it is kept, and is a problem until it is removed.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
# shellcheck source=tests/lib/data.sh
. "$test_root/tests/lib/data.sh"
data_settings+=([reachable]='volumes: ["./reachable:/data"]' [late]='volumes: [/data]' [stateless]='volumes: [/cache]')
data_settings[bind]='volumes: ["./files:/data", "./second:/second"]'
data_cluster volume anonymous bind reachable late stateless
for service in volume anonymous bind reachable; do write_word $service old; done
for service in volume anonymous bind late stateless; do expect_code 0 o move --binds $service m2; done
o restore shop --accept >/dev/null 2>&1 # the last move may be over already
anonymous_names() { entry anonymous .name | xargs; }
eventually '^shop-anonymous-1$' anonymous_names
expect_code 0 o backup run
late_pid=$(o inspect --format '{{.State.Pid}}' shop-late-1)
machine_cut 2
echo unreported >"/proc/$late_pid/root/data/word" || fail "cannot write to the container on m2"
eventually '^m2 .* down' o node ls
diverged() { o status --format json | jq -r '.problems[] | select(.code == "data.diverged") | '"$1" | sort; }
diverged_services() { diverged .service | xargs; }
words_on_m2() { find "$test_dir/2/state/"{tasks,volumes} -name word -exec cat {} + | sort | xargs; }

case_backup_saves_what_is_reachable() {
    eventually '^m1$' o ps --format '{{.Node}}' late
    write_word reachable new
    expect_output 1 'not saved: shop: changes to volume shop_data on node m2 since' o backup run
    expect "the volume" "node down false 2" "$(entry volume '"\(.state) \(.size_known) \(.backup)"')"
    expect "distinct ages of the bind mounts" 2 "$(entry bind .backup_unix_ms | sort -u | wc -l)"
    expect "the app's age is that of its oldest data" "$(entry volume .backup_unix_ms)" "$(o backup status --format json | jq '.apps[0].time_unix_ms')"
}

case_node_rm_names_the_restore() {
    expect_output 1 'orlop restore shop volume --from 2' o node rm m2
    expect_absent "node rm" 'only copy' echo "$out"
}

case_restore_combines_new_and_older_data() {
    write_word reachable damaged
    expect_output 0 'volume-shop_data is older, from backup 1' o restore shop --from 2 --yes
    expect "the words" "old old old new" "$(for service in volume anonymous bind reachable; do read_word $service; done | xargs)"
}

case_diverged_copies_are_kept_and_reported() {
    machine_heal 2
    eventually '^anonymous bind late volume$' diverged_services
    expect_code 0 o node cordon m2
    for _ in 1 2 3; do expect_code 0 o restart late; done
    expect_code 0 o node activate m2
    expect "the files on m2" "old old unreported" "$(words_on_m2)"
    expect_output 1 'would overwrite the diverged copy' o move --binds volume m2
}

case_problem_counts_further_copies() {
    expect_match "the problems" 'lists 1 more on that node' "$(diverged .text)"
    expect_code 0 o data rm --node m2 "$project/second"
    eventually '^false$' eval "diverged '.text + .remedy' | jq -Rs 'test(\"more on that node|/second\")'"
}

case_printed_remedies_resolve_the_problems() {
    while read -r remedy; do expect_code 0 eval "on 1 $remedy" </dev/null; done < <(diverged '.remedy | split("`")[1]')
    eventually '^$' diverged_services
    eventually '^$' words_on_m2
    expect "the restored volume" old "$(read_word volume)"
}

run_cases "$@"
