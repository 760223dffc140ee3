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
