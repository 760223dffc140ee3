#!/bin/bash
# The ways to Docker's API: the usual path, ssh, and TLS with the cluster's certificates; contexts of both programs. The program
# `docker` takes part where it is installed.
. "$(dirname "$0")/../../lib/node.sh"
export ORLOP_CONFIG_DIR=$test_dir/config DOCKER_CONFIG=$test_dir/docker ORLOP_DOCKER_TLS=2376,orlop.example
unset DOCKER_HOST DOCKER_CONTEXT DOCKER_TLS_VERIFY
has_docker() { command -v docker >/dev/null || ! skip_case "needs the program docker"; }
cd "$test_dir" || exit 1

# --- /var/run/docker.sock, in a /run of its own
usual() {
    . "$test_root/tests/lib/expect.sh"
    mount -t tmpfs none /run && mount -t tmpfs none /var/run && mkdir /run/orlop other || fail "no /run of its own"
    seen() { # RUN: where it leads while its holder runs, and after
        : >log
        ORLOP_RUN_DIR=$1 "$ORLOP_BUILD/cli/orlop" http >/dev/null 2>log &
        local pid=$!
        wait_until 30 grep -q http.start log || cat log
        readlink /var/run/docker.sock || echo none
        kill $pid && wait $pid
        readlink /var/run/docker.sock || echo none
    }
    expect "with another run directory" "none none" "$(seen "$PWD/other" | xargs)"
    expect "where nobody has it" "/run/orlop/docker.sock none" "$(seen /run/orlop | xargs)"
    ln -s /run/podman.sock /var/run/docker.sock
    expect "where somebody has" "/run/podman.sock /run/podman.sock" "$(seen /run/orlop | xargs)"
}
test_root=$test_root ORLOP_BUILD=$ORLOP_BUILD unshare --mount --propagation private bash -c "$(declare -f usual); usual" || exit 1

ip link add eth0 type veth peer name eth1 && ip address add 192.0.2.1/24 dev eth0 && ip link set eth0 up && ip link set eth1 up || fail "no network"
test_cleanup() { ip link delete eth0; conntrack -F 2>/dev/null; }
orlop dev --detach --docker-api >/dev/null || fail "dev --docker-api"
orlop init --address 192.0.2.1 >/dev/null || fail "init"
wait_until 30 orlop image import -q "$images/busybox.tar" busybox || fail "import"
orlop tenant create acme --isolation any --requests 0 >/dev/null 2>&1 || fail "tenant create"
for who in admin viewer "admin --tenant acme"; do
    # shellcheck disable=SC2086
    token=$(orlop token create --role $who 2>/dev/null) && orlop context create "${who##* }" --host 192.0.2.1 --token "$token" >/dev/null &&
        orlop context export "${who##* }" >/dev/null || fail "the context of $who"
done
echo '{services: {box: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL, environment: {PASSWORD: canary}}}}' >compose.yaml
orlop -p ours up --wait >out 2>&1 && orlop --context acme -p theirs up --wait >out 2>&1 || fail "up: $(cat out)"

# --- ssh
mkdir bin there
ln -s "$ORLOP_BUILD/cli/orlop" there/docker
expect_match "dial-stdio" "^OK$" "$(printf 'GET /_ping HTTP/1.0\r\n\r\n' | there/docker system dial-stdio)"
expect_code 4 orlop --run-dir "$PWD/other" system dial-stdio
printf '#!/bin/bash\nuntil [ "$1" = far ]; do shift; done\nshift\nPATH=%s exec $*\n' "$PWD/there" >bin/ssh
chmod +x bin/ssh
! has_docker || expect "by ssh" "through" "$(echo through | PATH=$PWD/bin:$PATH docker -H ssh://far exec -i ours-box-1 cat)"

# --- TLS
ask() { # WHO PATH [OPTIONS]
    local dir=$ORLOP_CONFIG_DIR/contexts/$1
    curl -sS --noproxy '*' --cacert "$dir/ca.pem" --cert "$dir/node.pem" -w ' %{http_code}' "${@:3}" "https://${host-192.0.2.1}:2376$2" 2>&1
}
names() { ask "$1" /containers/json | grep -o '"/[a-z]*-box-1"' | tr -d '"/' | xargs; }
expect "what each sees" "ours-box-1, ours-box-1, theirs-box-1" "$(names admin), $(names viewer), $(names acme)"
expect_match "an admin" '"PASSWORD=canary".*' "$(ask admin /containers/ours-box-1/json)"
expect_match "a viewer" '"PASSWORD="' "$(ask viewer /containers/ours-box-1/json)"
expect_match "a viewer changes nothing" " 403$" "$(ask viewer /containers/ours-box-1/pause -X POST)"
expect_match "a tenant finds no other" " 404$" "$(ask acme /containers/ours-box-1/json)"
expect "who gets the processor last" 19 "$(ps -o ni= -p "$(pgrep -nf "^orlop-http --for-tenant $test_dir/")" | xargs)"
if ! grep -qa '__[at]san_init' "$ORLOP_BUILD/cli/gateway/orlop-http"; then # a sanitizer's shadow is larger than any limit
    expect "the memory of a tenant's worker" $((256 << 20)) \
        "$(prlimit --data -o HARD --noheadings --raw -p "$(pgrep -nf "^orlop-http --for-tenant $test_dir/")")"
fi
expect_match "a tenant's info" '"Containers":1,' "$(ask acme /info)"
expect_match "an image that a tenant can run" '"Architecture":"[a-z].* 200$' "$(ask acme /images/busybox/json | tr -d '\n')"
for who in acme admin viewer; do expect_match "a missing image" "No such image.* 404$" "$(ask $who /images/none/json | tr -d '\n')"; done
expect_match "a tenant's commit" " 403$" "$(ask acme '/commit?container=theirs-box-1' -X POST)"
expect "by a name" "OK 200" "$(host=orlop.example ask viewer /_ping --resolve orlop.example:2376:127.0.0.1)"
expect_match "without a certificate" "requires a cluster certificate.* 403$" \
    "$(curl -sS --noproxy '*' --cacert config/contexts/admin/ca.pem -w ' %{http_code}' https://192.0.2.1:2376/_ping 2>&1)"
expect_match "a machine's" "requires a user's certificate 403$" "$(ask admin /_ping --cert "$ORLOP_STATE_DIR/cluster/node.pem")"
if has_docker; then
    head -c 3000000 /dev/urandom >bytes
    docker --context acme exec -i theirs-box-1 cat <bytes | cmp - bytes || fail "both ways, and closed by half"
    orlop context export default >/dev/null || fail "export default"
    expect "this machine" ours-box-1 "$(docker --context orlop ps --format '{{.Names}}')"
    dir=config/contexts/viewer
    docker context create made --docker "host=tcp://192.0.2.1:2376,ca=$dir/ca.pem,cert=$dir/node.pem,key=$dir/node.pem" >out 2>&1 || fail "$(cat out)"
    expect_code 1 orlop context export admin --as made
    orlop context import made >/dev/null || fail "import of one of Docker's"
    expect "its role" "viewer" "$(orlop context ls --format '{{if eq .Name "made"}}{{.Role}}{{end}}' | xargs)"
fi
orlop context import acme --as back >/dev/null || fail "import"
expect "there and back" theirs-box-1 "$(orlop --context back -p theirs ps --format '{{.Name}}')"

python3 "$test_root/tests/lib/crowd.py" 2376 || fail "one address ends the handshakes of others"

# Who is revoked is cut off, and stays out.
ask viewer '/events?since=1h' -N >heard &
listener=$!
wait_until 30 grep -q start heard || fail "no events"
orlop ca revoke "$(orlop ca ls | awk '/ viewer / {print $1}')" >/dev/null || fail "revoke"
wait $listener
expect_match "afterwards" "was removed.* 403$" "$(ask viewer /_ping)"
orlop -p ours down >out 2>&1 && orlop --context acme -p theirs down >out 2>&1 || fail "down: $(cat out)"
