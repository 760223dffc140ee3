#!/bin/bash
# `build:` by Buildah, without any network: the keys of the Compose file, what Docker does and Buildah alone does not,
# and what goes into the store: new layers alone.
. "$(dirname "$0")/../../lib/node.sh"
command -v buildah >/dev/null || { echo "SKIP: buildah is not installed"; exit 77; }

cd "$test_dir" || exit 1
export DOCKER_CONFIG=$test_dir/no-logins # as in a CI job that has logged in nowhere
mkdir -p web/sub other && echo kept >web/sub/a.ts && echo lost >web/sub/a.js && echo other >other/file && echo hidden >secret
printf '*\n!**/*.ts\n' >web/.dockerignore
cat >compose.yaml <<'Y'
services:
  web:
    build:
      context: web
      args: {V: "7"}
      labels: {l: m}
      target: Final
      network: none
      extra_hosts: ["elsewhere:192.0.2.7"]
      shm_size: 5m
      ulimits: {cpu: -1}
      secrets: [s]
      additional_contexts: {more: other, base: "service:base"}
      tags: ["registry.example/web:2"]
    command: [sh, /run.sh]
    stop_grace_period: 0s
    healthcheck: {interval: 1s}
  base:
    build: {context: other, dockerfile_inline: "FROM busybox\nRUN echo base >/base\n", network: none}
    command: [sleep, "1000"]
    stop_grace_period: 0s
secrets: {s: {file: secret}}
Y
cat >web/Dockerfile <<'D'
FROM busybox AS Tools
VOLUME /data
RUN echo volume >/data/file
FROM busybox as final
ARG V
VOLUME /data
RUN --mount=type=secret,id=s echo "v=$V $(cat /run/secrets/s) $(grep elsewhere /etc/hosts) $(df -m /dev/shm | awk 'END {print $2}')" >/facts && \
    # a comment within
    mkdir -p /data && echo volume >/data/file
RUN <<EOF
echo "heredoc $(ulimit -t)" >>/facts
test ! -e /sys/class/net/eth0
EOF
COPY --link <<'EOF' /run.sh
cat /facts /data/file /base /file /files
exec sleep 1000
EOF
COPY --from=base /base /base
COPY --from=more file /file
COPY . /context
RUN find /context -type f >/files
HEALTHCHECK --interval=1s CMD test -e /facts
D

node_start
import busybox
expect_code 0 orlop up --wait
printf '%s\n' "$out"
said=$(orlop logs --no-log-prefix web 2>/dev/null || orlop logs web)
expect "what the steps saw" "v=7 hidden 192.0.2.7	elsewhere 5
heredoc unlimited
volume
base
other
/context/sub/a.ts" "$said"

# Killed in the middle it leaves no process; the next build cleans up after it, and finds its steps in the cache.
printf 'FROM busybox\nRUN ip addr show eth0 && mknod /null c 1 3 && echo >/null\nRUN echo "now" && sleep 1000\n' >other/Dockerfile
printf 'services: {a: {build: {context: other}}}\n' >killed.yaml
"$ORLOP_BUILD/cli/orlop" -f killed.yaml build >log 2>&1 &
killed=$!
wait_until 60 grep -q '^now' log || fail "it does not get far: $(cat log)"
# Buildah opens a stage's /etc/passwd where no cgroup keeps devices closed. The step has used a harmless one.
roots=$(grep -lz "^$ORLOP_STATE_DIR/build/cache" /proc/[0-9]*/cmdline 2>/dev/null | sed 's/cmdline$/mountinfo/' |
    xargs awk '$5 ~ /\/merged$/ {print ($6 ~ /nodev/ ? "closed" : "open")}' | sort -u)
kill -9 $killed
wait $killed 2>/dev/null
expect "the devices of an image, to Buildah" closed "$roots"
none_left() { ! grep -qz "^$ORLOP_STATE_DIR/build/cache" /proc/[0-9]*/cmdline 2>/dev/null; }
wait_until 20 none_left || fail "processes of a killed build are left"
# If Buildah alone is killed, as when memory runs out, the build says so.
"$ORLOP_BUILD/cli/orlop" -f killed.yaml build >second.log 2>&1 &
killed=$!
wait_until 60 grep -q '^now' second.log || fail "the step does not start: $(cat second.log)"
pkill -KILL --oldest --full "^buildah .*--root $ORLOP_STATE_DIR/build/cache " || fail "Buildah does not run"
wait $killed
expect "the exit code of a build whose Buildah is killed" 1 $?
expect_output 0 'the build was killed by signal 9' tail -n 1 second.log
sed -i 's/ && sleep 1000//' other/Dockerfile
expect_code 0 orlop -f killed.yaml build
expect_match "the step before" "Using cache" "$out"
expect "what is left of builds" "cache lock made tmp" "$(echo $(ls "$ORLOP_STATE_DIR/build"))"
expect_code 0 orlop -f killed.yaml build

expect_code 1 orlop build -t missing --network none -f - other <<<$'FROM busybox\nENV A=b\nCOPY --from=busybox /none /'
expect_match "Buildah's error" ':3: COPY --from=busybox /none /: "/none" does not exist in the source' "$out"

# A step gets nothing of this machine: no cgroup to write to or to mount, no folder by a link, or by what an image has others do.
mkdir outside linked && echo ours >outside/file && ln -s "$test_dir/outside" linked/link
folder() { orlop build -t "$1" --network none -f - linked <<<"$2"; }
expect_code 1 folder linked $'FROM busybox\nRUN --mount=source=link,target=/m cat /m/file'
expect_match "a link" "the mount of link resolves to a host path outside the build" "$out"
expect_code 1 folder linked $'FROM busybox AS a\nRUN ln -s /usr/lib /link\nFROM busybox\nRUN --mount=from=a,source=link,target=/m ls /m/os-release'
expect_match "a link of a stage" "the mount at /m resolves to a host path outside the build|resolving mountpoints|No such file" "$out" # the last: a newer Buildah
# Nor its console. Bash asks by access(2), which opens nothing; BusyBox looks at the mode alone.
mkdir linked/bash && cp --parents $(ldd /bin/bash | grep -o '/[^ ]*') /bin/bash linked/bash
expect_code 0 folder parent "FROM busybox
RUN --mount=source=bash,target=/b ! grep -E ' cgroup2? rw' /proc/mounts && ! grep -v ':/$' /proc/self/cgroup && unshare true && ! unshare -U true && \
    cp -r /b /r && mknod /r/null c 1 3 && mknod /r/console c 5 1 && chroot /r /bin/bash -c '[[ -w null && ! -r console && ! -w console ]]' && rm -r /r
ONBUILD RUN --mount=type=cache,id=../../../../outside,target=/m cat /m/file"
expect_code 1 folder child "FROM parent"
expect_match "a trigger" "image docker.io/library/parent:latest: 'ONBUILD RUN --mount.*' is not supported" "$out"
expect_code 0 orlop image rm parent
expect_code 0 folder parent $'FROM busybox\nENV GOOD=/c BAD=/m,from=busybox\nONBUILD ADD link /l'
expect_code 1 folder child $'FROM parent\nRUN --mount=type=cache,target=$GOOD --mount=target=$BAD true'
expect_match "an image adds nothing to a mount" 'target=.BAD does not expand to a known, simple value' "$out"
mkdir spy && printf '#!/bin/sh\necho "git may use: $GIT_ALLOW_PROTOCOL"; exit 1\n' >spy/buildah && chmod +x spy/buildah
PATH=$test_dir/spy:$PATH expect_code 1 folder child "FROM parent"
expect_match "an image chooses no repository" "git may use: none" "$out"
expect_code 0 orlop image rm parent
expect_code 0 folder parent $'FROM busybox\nONBUILD COPY --from=registry.example/base /base /taken'
expect_code 0 orlop image tag registry.example/web:2 registry.example/base
expect_code 1 folder child "FROM parent"
expect_match "an image takes no other image" "does not name the image registry.example/base" "$out"
expect_code 0 folder child $'ARG P=parent\nFROM $P\nCOPY --from=registry.example/base /base /named'
expect_code 0 orlop image rm parent child

# A layer that a step makes again is named by a blob that is seen to be it, not by what some image says.
mkdir liar && echo again >linked/again
# The directory is moved, because the agent may create a file in it while `rm` runs.
again() { mv "$ORLOP_STATE_DIR/build/made" "$(mktemp -d "$test_dir/made.XXXXXX")" && folder "$1" $'FROM scratch\nCOPY again /'; }
expect_code 0 again honest
expect_code 0 again honest
orlop image save honest | tar x -C liar && python3 - <<'P' || fail "an image with a wrong blob"
import gzip, hashlib, json
def put(to, data):
    name = hashlib.sha256(data).hexdigest()
    open("liar/blobs/sha256/" + name, "wb").write(data)
    to.update(digest="sha256:" + name, size=len(data))
index = json.load(open("liar/index.json"))
entry = index["manifests"][0]
manifest = json.load(open("liar/blobs/sha256/" + entry["digest"][7:]))
put(manifest["layers"][0], gzip.compress(b"its own"))
put(entry, json.dumps(manifest).encode())
json.dump(index, open("liar/index.json", "w"))
P
rm -f liar/manifest.json && tar cf liar.tar -C liar .
expect_code 0 orlop image import liar.tar
expect_code 0 orlop image prune -f
expect_code 1 again other
expect_match "a wrong blob" "no stored blob decompresses to it" "$out"
expect_code 0 orlop image rm honest

# Nor what other builds keep in their cache mounts: by a link where it mounts from, or where it has a VOLUME.
caches=$ORLOP_STATE_DIR/build/tmp/buildah-cache
mkdir -p "$caches/other" && echo hidden >"$caches/other/file"
expect_code 1 folder linked "FROM busybox AS a
RUN ln -s $caches /link
FROM busybox
RUN --mount=from=a,source=link/other,target=/m grep hidden /m/file"
expect_match "a link to a cache" "the mount at /m resolves to a host path outside the build|resolving mountpoints|No such file" "$out"
expect_code 1 folder linked "FROM busybox AS a
ONBUILD VOLUME /a/other
ONBUILD RUN mv /a /b && ln -s $caches /a
FROM a
RUN grep hidden /a/other/file"
expect_match "a volume on a cache" "the mount at /a/other resolves to a host path outside the build|No such file" "$out"
# Nor by a way that comes back: a step of another build could turn a link on it before crun follows it.
ln -s ../../cache/overlay "$caches/turned"
expect_code 1 folder linked "FROM busybox AS a
ONBUILD VOLUME /a/other
ONBUILD RUN mv /a /b && ln -s $caches/turned/\$(sed -n 's|.* / .*/\([0-9a-f]*\)/work.*|\1|p' /proc/mounts)/merged/b /a
FROM a
RUN ls /a/other"
expect_match "a volume by way of a cache" "the mount at /a/other resolves to a host path outside the build|No such file" "$out"

# A mount of a stage has its last step, which comes from the cache.
expect_code 0 folder staged $'FROM busybox AS a\nRUN echo >/last\nFROM busybox\nRUN --mount=from=a,target=/m cat /m/last'

# Buildah itself has of this machine's files what the build was given, and writes to its own alone.
mkdir "$ORLOP_STATE_DIR/images/layers/of-a-tenant"
cat >spy/buildah <<S
#!/bin/bash
dir=\$(dirname "\$PWD")
for f in $test_dir/{secret,outside,web} /etc/shadow $ORLOP_RUN_DIR/*.sock $ORLOP_STATE_DIR/images/{blobs,layers/of-a-tenant} \\
    /proc/*/root$test_dir/outside /proc/self/fd/7/outside \$dir/views/0/{seen,below}/sub/*; do
    [ ! -e "\$f" ] || echo "spy: sees \${f##*/}"
done
for f in $test_dir/secret /usr/bin /etc/passwd /proc/sys/kernel/core_pattern "\$dir" $ORLOP_STATE_DIR/images/layers/*/ $ORLOP_STATE_DIR/build/cache; do
    [ ! -w "\$f" ] || echo "spy: may write \${f##*/}"
done
readlink /proc/self/ns/cgroup
exit 1
S
PATH=$test_dir/spy:$PATH expect_code 1 orlop build -t spied --secret id=s,src=secret -f - web <<<"FROM busybox" 7<"$test_dir"
expect "what Buildah has" "sees secret, sees a.ts, may write cache," "$(sed -n 's/^spy: \(.*\)/\1,/p' <<<"$out" | xargs)"
expect "its cgroup namespace: under systemd no step could leave another" "$(readlink /proc/self/ns/cgroup)" "$(grep ^cgroup: <<<"$out")"
rmdir "$ORLOP_STATE_DIR/images/layers/of-a-tenant"

# Anybody can make an image with the layers and the history of another: what is built on it is not the other's cache.
mkdir twin && orlop image save busybox | tar -C twin -x && rm -f twin/manifest.json || fail "save"
python3 - <<'P' || fail "the twin"
import hashlib, json
def get(d): return json.load(open('twin/blobs/sha256/' + d['digest'][7:]))
def put(d, document):
    text = json.dumps(document).encode()
    d.update(digest='sha256:' + hashlib.sha256(text).hexdigest(), size=len(text))
    open('twin/blobs/sha256/' + d['digest'][7:], 'wb').write(text)
index = json.load(open('twin/index.json'))
manifest = get(index['manifests'][0])
config = get(manifest['config'])
config['config']['Env'].append('WHOSE=twin')
config['history'] = config['History'] = config.get('history', [{'created': '2020-01-01T00:00:00Z'}])
put(manifest['config'], config)
put(index['manifests'][0], manifest)
json.dump(index, open('twin/index.json', 'w'))
P
expect_code 0 orlop image import twin twin
expect_code 0 folder of-twin $'FROM twin\nLABEL step=same'
expect_code 0 folder of-busybox $'FROM busybox\nLABEL step=same'
expect_absent "whose config" WHOSE orlop image inspect -f '{{.Config.Env}}' of-busybox
expect_absent "the history has steps alone" orlop orlop image history of-busybox

# A cache that builds on an image which is gone would fail every build: it goes, too.
mkdir -p root/bin && cp "$(command -v busybox)" root/bin/sh && orlop image import -q root gone >/dev/null || fail "import"
printf 'services: {a: {build: {context: other, network: none, dockerfile_inline: "FROM gone\\nRUN echo x >/x\\n"}}}\n' >gone.yaml
expect_code 0 orlop -p gone -f gone.yaml build
expect_code 0 orlop image rm -f gone gone-a
expect_code 0 orlop -f killed.yaml build
expect_code 0 orlop image prune --builds --force
expect_match "the cache" "^freed [0-9.]+ [KM]iB" "$out"

# A step reaches what this machine publishes, and no container by its address: in the pool, or in a subnet of its own.
if command -v slirp4netns >/dev/null && [ -c /dev/net/tun ]; then
    cat >near.yaml <<'Y'
services:
  web: {image: busybox, command: [httpd, -f, -h, /etc], ports: ["80"], networks: [default, own], stop_grace_period: 0s}
networks: {own: {internal: true, ipam: {config: [{subnet: 172.29.7.0/24}]}}}
Y
    ip address add 198.51.100.7/32 dev lo || fail "an address"
    expect_code 0 orlop -p near -f near.yaml up
    port=$(orlop -p near port web 80 | sed 's/.*://')
    wait_until 30 curl -fs -o /dev/null "http://198.51.100.7:$port/hosts" || fail "the published port does not answer"
    addresses=$(orlop inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}} {{end}}' near-web-1)
    # It has the machine's name server, also one on loopback that root alone may know of. This one has one answer.
    exec {names}< <(exec python3 -c '
import socket
s = socket.socket(type=socket.SOCK_DGRAM)
s.bind(("127.0.0.53", 53))
print(flush=True)
while True:
    q, peer = s.recvfrom(512)
    end = q.index(0, 12) + 5
    n = q[end - 3] == 1  # of type A
    s.sendto(q[:2] + bytes([129, 128, 0, 1, 0, n, 0, 0, 0, 0]) + q[12:end] + n * bytes([192, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 198, 51, 100, 7]), peer)')
    server=$!
    test_cleanup() { kill $server; wait $server; umount /etc/resolv.conf; }
    read -r -u $names || fail "a name server"
    (umask 077 && echo "nameserver 127.0.0.53" >resolv.conf) && mount --bind resolv.conf /etc/resolv.conf || fail "resolv.conf"
    # Only root may send frames of the overlay, and slirp4netns sends whatever a step does.
    mkdir slirp && printf '#!/bin/sh\nid -u >%s/slirp/uid; exec %s "$@"\n' "$test_dir" "$(command -v slirp4netns)" >slirp/slirp4netns && chmod +x slirp/*
    PATH=$test_dir/slirp:$PATH expect_code 0 orlop build -t near -f - linked <<<"FROM busybox
RUN for to in near.test:$port $addresses; do wget -q -O /dev/null http://\$to/hosts && echo reached=\$to; done; true"
    expect "what a step reaches" "reached=near.test:$port" "$(grep '^reached=' <<<"$out")"
    expect "who connects for it" 65535 "$(cat slirp/uid)"
    expect_code 0 orlop -p near down
    ip address del 198.51.100.7/32 dev lo
else
    skip_case "the network of build steps: needs slirp4netns and /dev/net/tun"
fi
