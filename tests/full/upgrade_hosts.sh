#!/bin/bash
# Three hosts are set up from the archives of the previous release, and make a backup. `node upgrade` then installs this build while
# clients use a route and a published port on each host: no request fails, and no container restarts. Finally this build
# restores the old backup, first one app and then the whole cluster on a new host.
# shellcheck source=tests/lib/older.sh
. "$(dirname "$0")/../lib/older.sh"
build_older --whole
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../lib/cluster.sh"
# shellcheck source=tests/lib/hosts.sh
. "$test_root/tests/lib/hosts.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
clients=()
test_cleanup() {
    [ ${#clients[@]} = 0 ] || kill "${clients[@]}"
    sshd_stop_all
}
o() { laptop orlop "$@"; }
word() { o -p shop exec -T db cat /data/word </dev/null; }
write_word() { expect_code 0 o -p shop exec -T db sh -c "echo $1 >/data/word" </dev/null; }
containers() { for m in 1 2 3; do as $m node_processes | xargs ps -o pid=,comm= -p | grep 'httpd\|sleep'; done; }
# client URL: appends a line for each request to the file `responses`, until the file `stop` exists.
client() {
    until [ -e "$test_dir/stop" ]; do
        on 9 curl -sS -m 60 --rate 20/s -H 'Host: shop.test' -o /dev/null -w "%{http_code} $1 %{errormsg}\n" "$1?[1-20]"
    done >>"$test_dir/responses" 2>/dev/null
}
has_responses() { [ "$(wc -l <"$test_dir/responses")" -ge "$1" ]; }

echo "== release $older_version"
laptop_new
for m in 1 2 3 4; do host_new $m; done
mkdir old
ORLOP_BUILD=$ORLOP_OLDER "$ORLOP_OLDER/../deploy/package" --fast --formats archive,client "$laptop_home/old" >/dev/null || fail "deploy/package of $older_version"
release_new
expect_code 0 laptop sh old/install.sh old/orlop-client-*.tar.gz
for m in 1 2 3; do expect_code 0 o node add --release old "ann@$(address $m)"; done
expect_output 0 "$older_version" on 3 /usr/local/bin/orlop version
expect_code 0 o image import - busybox <"$images/busybox.tar"
expect_code 0 o route set --node m1 --node m2 --node m3
cat >compose.yaml <<'END'
name: shop
services:
  web:
    image: busybox
    command: [sh, -c, "cp /run/secrets/page /tmp/index.html && exec httpd -f -h /tmp"]
    stop_signal: SIGKILL
    secrets: [page]
    ports: ["8080:80"]
    deploy: {replicas: 3}
    x-orlop: {route: "http://shop.test"}
  db: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, volumes: ["data:/data"]}
volumes: {data: {}}
secrets: {page: {file: page}}
END
echo hello >page
expect_code 0 o up
write_word saved
backup_local "$test_dir/repository"
expect_code 0 o backup setup "${repository[@]}" --schedule "$never"
expect_code 0 o backup run
write_word later

echo "== node upgrade under load"
containers=$(containers)
touch "$test_dir/responses"
for m in 1 2 3; do
    for url in "http://$(address $m)/" "http://$(address $m):8080/"; do
        eventually '^hello$' on 9 curl -sS -H 'Host: shop.test' "$url"
        client "$url" &
        clients+=($!)
    done
done
expect_code 0 laptop sh install.sh orlop-client-*.tar.gz
expect_code 0 o node upgrade
for m in 1 2 3; do expect_output 0 "^scheduler +$(orlop version | awk '$1 == "orlop" {print $2}')$" on $m /usr/local/bin/orlop version; done
wait_until 120 has_responses $(($(wc -l <"$test_dir/responses") + 1200)) || fail "the clients have stopped"
touch "$test_dir/stop"
wait "${clients[@]}"
clients=()
echo "$(wc -l <"$test_dir/responses") requests"
expect_empty "failed requests" sed '/^200 /d' "$test_dir/responses"
expect "containers" "$containers" "$(containers)"
expect "the data" later "$(word)"
expect_code 0 o status

echo "== the old backup, for one app"
expect_code 0 o restore shop --from 1 --yes
expect "the restored data" saved "$(word)"

echo "== the old backup, on a new host"
for m in 1 2 3; do expect_code 0 on $m /usr/local/bin/orlop dev --stop; done
o() { laptop orlop --context new "$@"; }
expect_code 0 o node add "ann@$(address 4)"
expect_code 0 o restore --cluster "${repository[@]}" --yes
eventually '^saved$' word
eventually '^hello$' on 9 curl -sS "http://$(address 4):8080/"
