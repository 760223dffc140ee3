#!/bin/bash
# `orlop port-forward` from a computer that is no node, by a context, to containers on a plain node.
. "$(dirname "$0")/../../lib/cluster.sh"
export ORLOP_CONFIG_DIR=$test_dir/config
forwards=()
test_cleanup() { [ ${#forwards[@]} = 0 ] || { kill "${forwards[@]}" 2>/dev/null && wait "${forwards[@]}"; }; }
client() { "$test_root/tests/integration/api/port_forward.py" "$@" || fail "client $*: $(cat "$test_dir"/forward.*.err)"; }
# forward CONTEXT ARGS...: $port is where it listens, $said its first line, $errors the file with its complaints.
forward() {
    local file=$test_dir/forward.${#forwards[@]}
    "$ORLOP_BUILD/cli/orlop" --context "$1" port-forward "${@:2}" >"$file" 2>"$file.err" &
    forwards+=($!)
    wait_until 30 grep -q ' -> ' "$file" || fail "port-forward $*: $(cat "$file.err")"
    said=$(cat "$file") errors=$file.err
    port=${said%% *} && port=${port##*:}
}
get() { curl -sS -m 120 "http://${2-127.0.0.1}:$1/name"; }

cluster_new 2 1
on 1 orlop image import "$images/busybox.tar" busybox >/dev/null || fail "import"
on 1 orlop tenant create acme --isolation any >/dev/null 2>&1 || fail "tenant create"
for who in "admin --role admin" "viewer --role viewer" "acme --tenant acme"; do
    # shellcheck disable=SC2086 # several words
    orlop context create "${who%% *}" --host "$(address 1)" --token "$(on 1 orlop token create ${who#* } 2>/dev/null)" >/dev/null || fail "context $who"
done
mkdir "$test_dir/shop" && cd "$test_dir/shop" || exit 1
cat >compose.yaml <<'YAML'
services:
  web:
    image: busybox
    init: true
    environment: [WORD]
    command:
      - sh
      - -c
      - |
        mkdir /www; echo $$WORD >/www/name
        nc -ll -p 7000 -e cat & nc -ll -p 7001 -e sha256sum & nc -ll -p 7002 -e yes &
        httpd -p 127.0.0.1:80 -h /www; httpd -p $$(hostname -i):81 -h /www; exec sleep 100000
    healthcheck: {test: [CMD-SHELL, "[ $$(netstat -ltn | grep -c ':\\(700.\\|8.\\) ') = 5 ]"], interval: 60s, start_period: 600s, start_interval: 200ms}
    deploy: {placement: {constraints: [node.hostname == m2]}, resources: {limits: {cpus: "1", memory: 64m}}}
YAML
WORD=first expect_code 0 orlop --context admin up

echo "== what is refused at once"
expect_code 2 orlop --context admin port-forward web 80:0
expect_code 2 orlop --context admin port-forward web 70000
expect_code 2 orlop --context admin port-forward --address nowhere web 80
expect_code 5 orlop --context admin port-forward db 80
expect_code 5 orlop --context admin port-forward --index 2 web 80
expect_code 7 orlop --context viewer port-forward web 80
expect_code 5 orlop --context acme port-forward shop-web-1 80
expect_code 5 orlop --context acme port-forward "$(orlop --context admin ps -q)" 80

echo "== where it listens, here and there"
forward admin web 80
expect "its first line" "127.0.0.1:80 -> shop-web-1:80" "$said"
expect "a port on the container's loopback" first "$(get 80)"
expect_code 7 get 80 "$(address 254)"
expect_code 1 orlop --context admin port-forward web 80
expect_match "a port that is taken" "choose another with LOCAL:PORT" "$out"
forward admin --address "$(address 254)" shop-web-1 0:81
expect "a port on the container's own address" first "$(get "$port" "$(address 254)")"
forward admin web :9
client refused "$port"
wait_until 30 grep -q "nothing listens on port 9 in shop-web-1" "$errors" || fail "no sentence: $(cat "$errors")"

echo "== connections"
forward admin web 0:7001
client half_close "$port"
forward admin web 0:7002
client leave "$port"
no_yes() { orlop --context admin top web >top && ! grep -q ' yes$' <(grep -v ' nc ' top); }
wait_until 30 no_yes || fail "the program does not hear that its client has gone"
forward admin web 0:7000
client many "$port" 100
client pressure "$port"
expect_empty "complaints" cat "$errors"

echo "== the replica is replaced; the scheduler starts again"
client hold "$port" >held &
held=$!
wait_until 30 grep -q held held || fail "no connection"
WORD=second expect_code 0 orlop --context admin up
wait $held || fail "the connection to the old replica"
expect "the new replica" second "$(get 80)"
kill -9 "$(as 1 holder scheduler)"
wait_until 30 grep -q "lost the connection" "$test_dir/forward.0.err" || fail "no sentence"
expect "after the scheduler's restart" second "$(get 80)"

echo "== a tenant has its own, and a share"
wait_until 30 grep -qs "^6 7670 " "$test_dir/1/state/ports" || fail "no note of the ports that programs have, and no tenant wants yet"
WORD=acme expect_code 0 orlop --context acme up
forward acme web 0:80
expect "a tenant's" acme "$(get "$port")"
forward acme web 0:7000
client share "$port" 32

kill -TERM "${forwards[0]}"
wait "${forwards[0]}"
expect "the exit code when it is told to end" 130 $?
expect_code 7 get 80
