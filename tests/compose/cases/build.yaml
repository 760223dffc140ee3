build:
  needs: &buildah command -v buildah || test $ENGINE = docker
  builds: true
  env: {PASSED: from the shell}
  main:
    build:
      context: app
      dockerfile: Other
      target: wanted
      args: {GIVEN: "1", PASSED: null}
      labels: {built: "yes"}
      tags: ["also:2"]
      additional_contexts: {more: ./more}
      extra_hosts: ["elsewhere:172.31.0.7"]
      network: none
      shm_size: 5m
      ulimits: {nofile: {soft: 200, hard: 300}}
      secrets: [{source: token, target: renamed}]
      isolation: default
      no_cache: true
      pull: false
  secrets: {token: {file: more/file}}
  files:
    more/file: more
    app/Other: |
      FROM probe AS wanted
      ARG GIVEN PASSED
      COPY --from=more file /copied
      RUN --mount=type=secret,id=renamed echo $GIVEN $PASSED $(cat /run/secrets/renamed) $(grep elsewhere /etc/hosts) $(ulimit -Sn) $(ulimit -Hn) \
          $(grep /dev/shm /proc/mounts | tail -n 1 | grep -o 'size=[0-9]*') $(ip -o -4 address | wc -l) >/built
      FROM probe
  inside: file /built /copied
  after: fact label jq -r .Config.Labels.built <(api /images/also:2/json)
build network:
  needs: *buildah
  builds: true
  each: [default, host]
  main: {pull_policy: build, build: {network: VALUE, entitlements: [network.host], dockerfile_inline: "FROM probe\nRUN readlink /proc/self/ns/net >/VALUE"}}
  after: can "network of the host" [ "$(inside main cat /VALUE)" = "$(readlink /proc/self/ns/net)" ]
pull or build:
  needs: command -v docker-registry && { command -v buildah || test $ENGINE = docker; }
  builds: true
  up: false
  inside: false
  varies: events
  main: {image: "127.0.0.1:5077/app:${TAG:-1}", pull_policy: "${POLICY:-missing}", stop_signal: SIGKILL, build: {args: {SOURCE: "${SOURCE:-built}"}}}
  files:
    Dockerfile: "FROM probe\nARG SOURCE\nLABEL source=$SOURCE\n"
    registry.yml: '{version: 0.1, storage: {inmemory: {}}, http: {addr: "127.0.0.1:5077"}}'
  after: |
    docker-registry serve registry.yml >/dev/null 2>&1 &
    registry=$!
    trap 'kill $registry; wait $registry || true' EXIT
    app=127.0.0.1:5077/app
    await curl -fsS --noproxy '*' http://127.0.0.1:5077/v2/
    { SOURCE=pulled TAG=pushed compose build && engine push $app:pushed && SOURCE=present TAG=old compose build; } >&2
    try() { # TAG absent|present POLICY [OPTION...]
      engine image rm $app:$1 >&2
      [ $2 = absent ] || engine image tag $app:old $app:$1 >&2
      if TAG=$1 POLICY=$3 compose create "${@:4}" >&2; then fact "$*" jq -r .Config.Labels.source <(api /images/$app:$1/json); else echo "$*: fails"; fi
      compose down >&2
    }
    for policy in missing always never build; do try pushed absent $policy; try pushed present $policy; done
    try pushed present always --build
    try pushed present build --pull always
    try pushed present always --pull missing
    try pushed present build --no-build
    try pushed absent missing --no-build
    try pushed absent missing --pull never --no-build
    try unknown absent missing
    try unknown present always
watch:
  each: [sync, sync+restart, sync+exec, restart]
  files: {Dockerfile: FROM probe}
  before: mkdir src; [ VALUE != sync ] || echo >src/first.txt
  main:
    image: probe
    build: .
    command: [sh, -c, 'echo >>/starts; exec /serve']
    develop:
      watch:
        - {action: VALUE, path: src, target: /app, include: ["*.txt"], ignore: [no.txt], initial_sync: false,
           exec: {command: [sh, -c, 'echo $$(id -u) $$PWD $$A >/tmp/new; mv /tmp/new /tmp/hook'], user: app, working_dir: /data, environment: [A=1], privileged: false}}
  after: |
    $CLIENT watch --no-up >log 2>&1 &
    await grep -i watch log
    touch src/no.txt src/other.js; echo new >new; mv new src/yes.txt
    case VALUE in *restart) can restarts await inside main sh -c '[ $(wc -l </starts) -gt 1 ] && pidof sleep' ;; esac
    case VALUE in sync*) await inside main grep new /app/yes.txt ;; esac
    case VALUE in *exec) await inside main cat /tmp/hook; fact hook inside main cat /tmp/hook ;; esac
    kill $!; wait; cat log >&2
    await inside main pidof sleep; fact files inside main ls /app
  varies: events
