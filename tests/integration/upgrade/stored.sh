#!/bin/bash
# What each release has stored opens whole: stored/VERSION.tar.xz is the state of a node that was shut down, made by
# that release (stored/make). Its apps run again, with their secrets, volumes, labels and revisions.
export ORLOP_NODE=first
. "$(dirname "$0")/../../lib/node.sh"
cd "$test_dir" || exit 1
runs() { orlop ps -p kept --format json >./ps && [ "$(grep -c '"state": *"running"' ps)" = 3 ]; }
for release in "$test_root"/tests/integration/upgrade/stored/*.tar.xz; do
    mkdir "$ORLOP_STATE_DIR" && tar -C "$ORLOP_STATE_DIR" -xJf "$release" || fail "$release"
    node_start
    wait_until 60 runs || fail "${release##*/}: its app does not come back: $(orlop why -p kept db; cat ps)"
    pid=$(orlop task inspect kept-db-1 | sed -n 's/.*"pid": *\([0-9]*\).*/\1/p' | head -n 1)
    expect "a secret of the store" "old password" "$(cat "/proc/$pid/root/run/secrets/password")"
    expect "a secret of the app" sesame "$(cat "/proc/$pid/root/run/secrets/token")"
    expect "a volume" kept "$(cat "/proc/$pid/root/data/file")"
    expect_match "the log" "here" "$(orlop logs -p kept db)"
    expect_match "revisions" "2" "$(orlop app history -p kept)"
    expect_match "a node's label" "ssd" "$(orlop node inspect first)"
    expect_output 5 "differs only in variables" orlop app rollback -p kept # these revisions do not say where a value came from
    orlop app rollback -p kept --all >/dev/null 2>&1 || [ $? = 6 ] || fail "rollback" # `once` still cannot start
    environment() { tr '\0' '\n' <"/proc/$(orlop task inspect kept-db-1 | sed -n 's/.*"pid": *\([0-9]*\).*/\1/p' | head -n 1)/environ"; }
    old_one() { environment 2>/dev/null | grep -qx REVISION=1; }
    wait_until 60 old_one || fail "the older revision does not run: $(orlop ps -p kept)"
    orlop down -p kept -v >/dev/null 2>&1 || fail "down"
    node_stop
    rm -rf "$ORLOP_STATE_DIR"
done
