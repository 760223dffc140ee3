stop_signal:
  main: {stop_signal: SIGHUP}
  services: {number: {stop_signal: "10"}, ignored: {stop_signal: SIGWINCH, stop_grace_period: 300ms}}
  inside: reaches number ignored
restart events:
  main: {restart: always, command: [sh, -c, 'echo >>/starts; /serve; exit $$(cat /code)'], stop_signal: SIGKILL}
  after: |
    for n in 1 2; do
      inside main sh -c "echo $((4 - 2 * n)) >/code; killall serve"
      await inspect main ".RestartCount == $n and .State.Status == \"running\""
      await inside main sh -c "[ \$(wc -l </starts) -gt $n ] && pidof sleep"
    done
restart:
  varies: events # Orlop can merge the reports of a short run
  inside: false
  main: &twice {restart: always, command: [sh, -c, '[ -e /ran ] && exec /serve; touch /ran; exit $${CODE-0}']}
  services:
    unless: {<<: *twice, restart: unless-stopped}
    never: {<<: *twice, restart: "no", environment: [CODE=3]}
    success: {<<: *twice, restart: on-failure}
    limited: {restart: "on-failure:2", command: "false"}
  after: |
    for service in main unless; do can "$service restarts with its files" await inside $service pidof sleep; done
    exited never; exited success; can 'limited stops after two restarts' await inspect limited '.RestartCount == 2 and .State.Status == "exited"'
restart_policy:
  varies: events
  inside: false
  main: {command: &once [sh, -c, '[ -e /ran ] && exec /serve; touch /ran'], deploy: {restart_policy: {condition: any, delay: 100ms}}}
  services:
    always: {command: *once, deploy: {restart_policy: {condition: always, delay: 100ms}}}
    unless: {command: *once, deploy: {restart_policy: {condition: unless-stopped, delay: 100ms}}}
    never: {command: "false", restart: always, deploy: {restart_policy: {condition: none}}}
    success: {command: *once, deploy: {restart_policy: {condition: "no"}}}
    limited: {command: "false", deploy: {restart_policy: {condition: on-failure, max_attempts: 2, delay: 100ms}}}
  after: |
    for service in main always unless; do can "$service restarts" await inside $service pidof sleep; done
    exited never; exited success; can 'limited stops after two restarts' await inspect limited '.RestartCount == 2 and .State.Status == "exited"'
healthcheck:
  main: {user: app, working_dir: /data, healthcheck: {test: "test $$(id -u) = 1000 -a -e seed", interval: 1h, start_period: 1h, start_interval: 200ms}}
  services:
    slow: {healthcheck: {test: [CMD, sleep, 1h], timeout: 100ms, interval: 500ms, retries: 2}}
    disabled: {image: configured, healthcheck: {disable: true}}
    none: {image: configured, healthcheck: {test: [NONE]}}
  after: |
    can healthy await inspect main '.State.Health.Status == "healthy"'
    can unhealthy await inspect slow '.State.Health.Status == "unhealthy"'
    for service in disabled none; do fact $service inspect $service .State.Health; done
    can "an unhealthy container resolves" inside main wget -qO- http://slow/seed
depends_on:
  varies: events job
  main:
    command: [sh, -c, 'ls /v >/seen; exec /serve']
    volumes: &shared ["vol:/v"]
    depends_on:
      healthy: {condition: service_healthy}
      job: {condition: service_completed_successfully}
      optional: {condition: service_started, required: false}
  services:
    healthy: {volumes: *shared, healthcheck: {test: touch /v/healthy, interval: 500ms}}
    job: {volumes: *shared, command: [sh, -c, "sleep 0.5; touch /v/job"]}
    optional: {profiles: [other]}
  volumes: {vol: {}}
  inside: file /seen
depends_on restart:
  main: {command: [sh, -c, 'echo >>/starts; exec /serve'], depends_on: {peer: {condition: service_started, restart: true}}}
  services: {peer: {}}
  inside: reaches peer
  after: compose restart peer >&2; can "main restarts" await inside main sh -c '[ $(wc -l </starts) = 2 ] && pidof sleep'
depends_on failure:
  main: {depends_on: {job: {condition: service_completed_successfully}}}
  services: {job: {command: "false"}}
  up: [--wait]
hooks:
  main:
    volumes: ["./out:/out"]
    post_start: [{command: &report [sh, -c, 'echo $$(id -u) $$PWD $$(grep CapBnd /proc/self/status) >/out/$$NAME'], user: app, working_dir: /data, environment: [NAME=start], privileged: true}]
    pre_stop: [{command: *report, user: "7", working_dir: /tmp, environment: {NAME: stop}, privileged: false}]
  before: mkdir -m 777 out
  after: await test -s out/start
  finally: fact post_start cat out/start; fact pre_stop cat out/stop
scale and profiles:
  env: {COMPOSE_PROFILES: a}
  main: {scale: 2, profiles: [a, b]}
  services: {zero: {scale: 0}, other: {profiles: [b]}}
labels:
  name: $PROJECT
  main: {labels: [a=1, empty], label_file: labels, annotations: {note: x}, deploy: {labels: {swarm: only}}}
  files: {labels: "a=file\nb=2\n"}
  after: fact labels inspect main '.Config.Labels | [.a, .b, .empty, .swarm]'; fact annotations inspect main .HostConfig.Annotations
extends and include:
  main: {extends: {file: sub/base.yaml, service: base}, environment: [B=main]}
  include: [{path: sub/included.yaml, env_file: sub/variables, project_directory: sub/deep}]
  files:
    sub/base.yaml: "services: {base: {image: probe, environment: {A: base, B: base}, volumes: ['./variables:/file']}}"
    sub/included.yaml: "services: {peer: {image: probe, environment: [V=$V], env_file: more}}"
    sub/variables: V=included
    sub/deep/more: W=deep
  inside: file /file
  after: fact peer inside peer sh -c 'echo $V $W'
logging:
  each: [json-file, local]
  main: {logging: {driver: VALUE, options: {max-size: 1m, max-file: "2", compress: "true"}}}
  after: logged() { [ "$(compose logs main 2>&1 | grep -c 'to std')" = 2 ]; }; can logs await logged
logging none:
  main: {logging: {driver: none}}
  after: can logs grep 'to std' <(compose logs main 2>&1)
logging syslog:
  files: {server.py: "import socket\ns = socket.socket(type=socket.SOCK_DGRAM)\ns.bind(('127.0.0.1', 5514))\nprint()\nwhile True: print(s.recv(999).decode())"}
  before: python3 -u server.py >received 2>&1 & echo $! >pid; await test -s received
  main: {logging: {driver: syslog, options: {syslog-address: "udp://127.0.0.1:5514", syslog-facility: local1, tag: mine}}}
  after: await grep stdout received; await grep stderr received; sed -En 's/^(<[0-9]+>).* (mine)\[[0-9]+\]/syslog \1 \2/p' received
  finally: kill "$(<pid)"
pull_policy:
  each: [always, never, missing, if_not_present, daily]
  main: {image: "127.0.0.1:5000/probe:1", pull_policy: VALUE}
pull by age:
  needs: command -v docker-registry
  up: false
  inside: false
  varies: events
  main: {image: "127.0.0.1:5078/app:1", pull_policy: "${POLICY:-missing}", pull_refresh_after: "${AFTER:-1h}", stop_signal: SIGKILL}
  files:
    registry.yml: '{version: 0.1, storage: {inmemory: {}}, http: {addr: "127.0.0.1:5078"}}'
  after: |
    docker-registry serve registry.yml >/dev/null 2>&1 &
    registry=$!
    trap 'kill $registry; wait $registry || true' EXIT
    app=127.0.0.1:5078/app:1
    await curl -fsS --noproxy '*' http://127.0.0.1:5078/v2/
    { engine image tag probe $app && engine push $app; } >&2
    try() { # absent|present|aged POLICY [AFTER]; an aged image was tagged over a second ago
      engine image rm $app >&2
      [ $1 = absent ] || engine image tag configured $app >&2
      [ $1 != aged ] || sleep 2
      if POLICY=$2 AFTER=${3-} compose create >&2; then fact "$*" jq -r 'if .Config.Labels."from.image" then "kept" else "pulled" end' <(api /images/$app/json); else echo "$*: fails"; fi
      compose down >&2
    }
    for policy in if_not_present daily weekly every_1h refresh; do try absent $policy; try present $policy; done
    try aged every_1s
    try aged refresh 1s
attach:
  varies: events
  up: false
  inside: false
  main: {command: [echo, from main], attach: false}
  services: {peer: {command: [echo, from peer]}}
  after: |
    [ $ENGINE = docker ] || mode=compose
    fact output grep -o 'from [a-z]*$' <(compose $mode up); exited main; exited peer
pre_start:
  before: mkdir -m 777 out
  main:
    depends_on: [peer]
    environment: {A: service, B: service}
    volumes: ["./out:/out", "vol:/named"]
    pre_start:
      - {command: [sh, -c, 'until wget -qO /named/first http://peer/seed; do sleep 0.1; done; umask 0; echo first >>/out/steps']}
      - {image: "127.0.0.1:5000/probe:1", user: app, working_dir: /data, privileged: true, environment: {B: step},
         command: [sh, -c, 'echo $$(id -u) $$PWD $$A $$B $$(grep CapBnd /proc/self/status) >>/out/steps']}
  services: {peer: {}}
  volumes: {vol: {}}
  inside: fact steps cat /out/steps /named/first
  after: compose up -d --wait >&2; fact "steps after another up" grep -c . out/steps
  varies: (events|container) (?!(main|peer)-1$)
pre_start inherits:
  before: mkdir -m 777 out
  main: {user: app, working_dir: /data, entrypoint: [/serve], cap_drop: [CHOWN], read_only: true, volumes: ["./out:/out"], pre_start: [{command: [sh, -c, 'chown 5 /empty; echo $$? $$(id -u) $$PWD >/out/step']}]}
  inside: fact step cat /out/step
  varies: (events|container) (?!main-1$)
pre_start fails:
  main: {pre_start: [{command: ["false"]}]}
  up: [-d, --wait]
use_api_socket:
  main: {use_api_socket: true}
  inside: can socket test -S /var/run/docker.sock
