#!/bin/bash
# The HTTP API of every scheduler of a cluster, of which two do not lead: a new token counts at once, and one that is removed nowhere.
. "$(dirname "$0")/../../lib/cluster.sh"
cd "$test_dir" || exit 1
for m in 1 2 3; do machine_boot $m; done
on 1 orlop init --address "$(address 1)" >/dev/null || fail "init"
for m in 2 3; do
    on $m orlop join "$(address 1)" --token "$(on 1 orlop token create --role scheduler 2>/dev/null)" >/dev/null 2>&1 || fail "join of $m"
done
ask() { on "$1" curl -sSN -m 120 --noproxy '*' -H "Authorization: Bearer $2" "http://127.0.0.1:738/api/v1/$3" "${@:4}"; }
for m in 1 2 3; do
    admin=$(on $m orlop token create --api --role admin 2>/dev/null) && viewer=$(on $m orlop token create --api 2>/dev/null) || fail "tokens on $m"
    label="{\"node\": \"m1\", \"set\": [{\"key\": \"by\", \"value\": \"from-$m\"}]}"
    ask $m "$viewer" 'overview?follow=true' >"stream$m" &
    reader=$!
    wait_until 60 grep -q '"name":"m3"' "stream$m" || fail "the overview on $m: $(cat "stream$m")"
    expect_match "a viewer's change on $m" "has the role viewer" "$(ask $m "$viewer" node-label -d "$label")"
    expect_match "an admin's" '^\{"version"' "$(ask $m "$admin" node-label -d "$label")"
    wait_until 60 grep -q "from-$m" "stream$m" || fail "the change is not told on $m"
    on 1 orlop token rm "$(ask $m "$viewer" whoami | cut -d '"' -f 4)" >/dev/null || fail "token rm"
    wait $reader
    expect_match "the end of its stream on $m" ENOKEY "$(tail -n 2 "stream$m")"
    expect_match "its next request" ENOKEY "$(ask $m "$viewer" app-list)"
done
