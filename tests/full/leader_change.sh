#!/bin/bash
# Changes the leader at each step of each long operation. GDB holds the leader at its Nth step until another one is elected.
# Then the old leader is killed, or continues as if it still led: the two alternate, and ORLOP_SEED chooses which is first.
# The command must end, its exit code 0 must mean success, and the operation must work afterwards without any repair.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../lib/cluster.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
command -v gdb >/dev/null || { echo "SKIP: needs gdb"; exit 77; }
exec </dev/null
seed=${ORLOP_SEED:-$RANDOM}
echo "ORLOP_SEED=$seed"
cluster_new 3
via=1
orlop() { on "$via" timeout 300 orlop "$@"; }
cd "$test_dir" || exit 1
mkfifo elected
backup_local "$test_dir/repository"
notes_up
expect_code 0 orlop backup setup "${repository[@]}" "${keep_one[@]}"
home=$(orlop -p notes ps --format '{{.Node}}')
other=m$((${home#m} % 3 + 1))

# The callbacks for a step of the runner, a phase of a swap, and a node's progress in a capture. They cannot be inlined.
callbacks=(run_next_step on_step_applied on_node_capture_response)
endings=(kill detach)

attach_at_step() { # MACHINE STEP
    local pid i
    pid=$(as "$1" holder scheduler)
    rm -f attached held
    {
        printf 'break %s\n' "${callbacks[@]}"
        printf '%s\n' 'handle SIGPIPE nostop noprint pass' 'handle SIGWINCH stop' "attach $pid" 'shell touch attached'
        # SIGWINCH to the scheduler makes GDB detach. Killing GDB can leave its breakpoints behind.
        for ((i = 0; i < $2; i++)); do printf '%s\n' continue "if \$_siginfo.si_signo == $(kill -l WINCH)" detach quit end; done
        printf '%s\n' 'shell touch held; read line <elected' "${endings[($2 + seed) % 2]}"
    } >commands.gdb
    gdb -nx -batch --readnever -iex 'set auto-solib-add off' -iex 'set debuginfod enabled off' -x commands.gdb "/proc/$pid/exe" >gdb.out 2>&1 &
    debugger=$!
    wait_until 60 test -e attached || fail "GDB does not attach: $(cat gdb.out)"
    expect "breakpoints" ${#callbacks[@]} "$(grep -c '^Breakpoint [0-9]* at' gdb.out)"
}
is_held_or_done() { [ -e held ] || ! kill -0 "$1"; }
has_new_leader() { on "$via" timeout 5 orlop node ls | grep -q "^m[^$1] .* leader "; }
is_settled() {
    cluster_is 3 3 && backup_is_idle && [ "$(orlop app ls -q)" = notes ] &&
        output_matches "no rollback or move" orlop restore notes --accept && notes_read
}

# each_step NAME ARGUMENTS...: runs `orlop ARGUMENTS` once for each step, between before_NAME and `after_NAME EXIT-CODE`.
each_step() {
    local step=0 lead code held=true replaced
    while $held; do
        step=$((step + 1))
        "before_$1"
        lead=$(leader "$via")
        via=$((lead % 3 + 1))
        attach_at_step "$lead" "$step"
        orlop "${@:2}" >command.out 2>&1 &
        client=$!
        wait_until 310 is_held_or_done "$client"
        [ -e held ] || kill -WINCH "$(as "$lead" holder scheduler)"
        wait_until 60 is_held_or_done "$debugger" || fail "GDB does not detach: $(cat gdb.out)"
        if [ -e held ]; then
            wait_until 60 has_new_leader "$lead"
            replaced=$?
            echo >elected
            expect "the election" 0 $replaced
        else
            held=false
        fi
        wait "$debugger"
        $held || expect_match "the reason why GDB detached" SIGWINCH "$(cat gdb.out)"
        wait "$client"
        code=$?
        echo "$1, step $step: exit code $code: $(tail -n 1 command.out)"
        [ $code -lt 124 ] || fail "the command hangs or crashes"
        wait_until 120 is_settled || fail "the cluster does not recover: $(orlop status; orlop app ls)"
        "after_$1" $code
        if ! $held && [ "$(leader "$via")" != "$lead" ]; then
            echo "$1, step $step: repeated, because an unplanned election hid the steps from GDB"
            held=true step=$((step - 1))
        fi
    done
    expect "the undisturbed command" 0 $code
    [ $step -gt 2 ] || fail "only $((step - 1)) steps were found"
}
has_snapshot() { orlop snapshot ls -q | grep -q "$1"; }
lacks_snapshot() { (expect_absent "snapshots" "$1" orlop snapshot ls -q); }
expect_restored() { # SOURCE PATTERN
    notes_write overwritten
    expect_code 0 orlop restore notes --from "$1" --no-snapshot
    expect_match "the data of $1" "^($2)$" "$(notes_read)"
    wait_until 120 is_settled || fail "the restore does not end"
}

before_snapshot() { notes_write "step$step"; }
after_snapshot() {
    [ "$1" = 0 ] || has_snapshot ^new || expect_code 0 orlop snapshot create --name new notes
    expect_restored new "step$step"
    expect_code 0 orlop snapshot rm new
}
case_snapshot() { each_step snapshot snapshot create --name new notes; }

before_copy() { notes_write "copy$step" && expect_code 0 orlop snapshot create --name copied notes; }
after_copy() {
    [ "$1" = 0 ] || expect_code 0 orlop snapshot copy copied "$other"
    expect_output 0 "^copied .* $other" orlop snapshot ls
    expect_code 0 orlop clone notes copy --snapshot copied --node "$other"
    expect "the copy" "copy$step" "$(orlop -p copy exec -T db cat /data/word)"
    expect_code 0 orlop -p copy down -v
    expect_code 0 orlop snapshot rm copied
}
case_copy() { each_step copy snapshot copy copied "$other"; }

before_backup() { notes_write old && expect_code 0 orlop backup run && notes_write new; }
after_backup() { expect_restored latest "$([ "$1" = 0 ] && echo new || echo 'old|new')"; }
case_backup() { each_step backup backup run; }

before_restore() { notes_write "current$step"; }
after_restore() {
    local kept
    [ "$1" = 0 ] || [ "$(notes_read)" != "current$step" ] || expect_code 0 orlop restore notes --from latest
    expect "the restored data" saved "$(notes_read)"
    mapfile -t kept < <(orlop snapshot ls -q | grep before-restore)
    [ ${#kept[@]} != 0 ] || fail "the replaced data was not kept"
    expect_restored "${kept[-1]}" "current$step"
    expect_code 0 orlop snapshot rm "${kept[@]}"
}
case_restore() {
    notes_write saved
    expect_code 0 orlop backup run
    each_step restore restore notes --from latest
    wait_until 180 lacks_snapshot ^orlop-tmp- || fail "temporary snapshots stay: $(orlop snapshot ls)"
}

before_verify() { notes_write production; }
after_verify() {
    expect "production's data" production "$(notes_read)"
    lacks_problem snapshot.verify_failed || fail "the interruption counts as a failed test: $(orlop status)"
    wait_until 120 lacks_snapshot ^orlop-verify- || fail "temporary snapshots stay: $(orlop snapshot ls)"
}
case_verify() {
    expect_code 0 orlop backup run
    each_step verify backup verify notes
}

notes_node() { orlop -p notes ps --format '{{.Node}}'; }
move_notes() {
    [ "$(notes_node)" = "$1" ] || expect_code 0 orlop -p notes move db "$1"
    wait_until 120 is_settled || fail "the move does not end"
}
before_move() { move_notes "$home" && notes_write "move$step"; }
after_move() {
    [ "$1" = 0 ] || move_notes "$other"
    expect "the node and its data" "$other move$step" "$(notes_node) $(notes_read)"
}
case_move() {
    notes_write initial
    each_step move -p notes move db "$other"
    move_notes "$home"
}

before_import() {
    notes_write "import$step"
    rm -f notes.snapshot
    expect_code 0 orlop snapshot create --name exported notes
    expect_code 0 orlop snapshot export exported notes.snapshot
    expect_code 0 orlop snapshot rm exported
}
after_import() {
    [ "$1" = 0 ] || has_snapshot ^imported || expect_code 0 orlop snapshot import notes.snapshot --name imported
    expect_restored imported "import$step"
    expect_code 0 orlop snapshot rm imported
}
case_import() { each_step import snapshot import notes.snapshot --name imported; }

before_prune() {
    expect_code 0 orlop backup setup "${keep_one[@]}" --keep-last 2
    notes_write "prune$step"
    expect_code 0 orlop backup run
    expect_code 0 orlop backup setup "${keep_one[@]}"
    expect "backups before pruning" 2 "$(backup_numbers | wc -w)"
}
after_prune() {
    [ "$1" = 0 ] || expect_code 0 orlop backup prune
    expect "backups after pruning" 1 "$(backup_numbers | wc -w)"
    expect_restored latest "prune$step"
}
case_prune() {
    expect_code 0 orlop backup run
    each_step prune backup prune
}

# Each step switches to an unused repository.
before_setup() {
    notes_write "setup$step"
    rm -rf second
    (backup_local "$test_dir/second") || exit 1
}
after_setup() {
    [ "$1" = 0 ] || expect_code 0 orlop backup setup "$test_dir/second" "${repository[@]:1}"
    expect_code 0 orlop backup run
    expect_output 0 . ls second/snapshots
    expect_code 0 orlop backup setup --force "${repository[@]}"
}
case_setup() { each_step setup backup setup "$test_dir/second" "${repository[@]:1}"; }

before_passphrase() { echo "passphrase $step-$RANDOM" >new-passphrase; }
after_passphrase() {
    expect_output 0 . backup_numbers
    [ "$1" = 0 ] || expect_code 0 orlop backup passphrase --passphrase-file new-passphrase
    expect_match "the old passphrase" 'wrong password' "$(plain_restic --no-lock cat config 2>&1)"
    cp new-passphrase passphrase
    expect "keys" 2 "$(find repository/keys -type f | wc -l)"
    expect_code 0 orlop restore --cluster --force --dry-run "${repository[@]}"
}
case_passphrase() {
    notes_write saved
    expect_code 0 orlop backup run
    each_step passphrase backup passphrase --passphrase-file new-passphrase
    expect_restored latest saved
}

before_cluster() { notes_write "current$step"; }
after_cluster() {
    [ "$1" = 0 ] || [ "$(notes_read)" != "current$step" ] || expect_code 0 orlop restore --cluster --force --again --yes
    expect "the restored data" saved "$(notes_read)"
    wait_until 120 is_settled || fail "the restore does not end"
}
case_cluster() {
    notes_write saved
    expect_code 0 orlop backup run
    each_step cluster restore --cluster --force --again --yes
    expect_code 0 orlop backup setup
}

run_cases "$@"
