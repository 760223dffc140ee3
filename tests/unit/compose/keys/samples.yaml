# Every key that Orlop does, where taking it away changes what runs: test_keys.c takes each away in turn.
name: other
services:
  a:
    image: x
    attach: false
    cap_add: [NET_ADMIN]
    cap_drop: [MKNOD]
    cgroup: host
    runtime: runc
    command: [run]
    configs: [{source: file, target: /etc/a, uid: "1", gid: "2", mode: 0400}]
    depends_on: {b: {condition: service_healthy, required: false, restart: true}}
    deploy:
      mode: replicated
      endpoint_mode: vip
      replicas: 2
      resources:
        limits: {memory: 10m, pids: 5}
        reservations:
          cpus: 0.1
          memory: 5m
          generic_resources: [{discrete_resource_spec: {kind: licence, value: 2}}]
          devices: [{capabilities: [gpu], driver: nvidia, count: 2}, {capabilities: [gpu], driver: amd, device_ids: ["1"]}]
      restart_policy: {condition: on-failure, delay: 1s, max_attempts: 4, window: 5s}
    entrypoint: [init]
    env_file: [{path: a.env, format: raw, required: true}, {path: missing, required: false}]
    environment: {A: a}
    expose: [99]
    extra_hosts: ["h:10.0.0.1"]
    external_links: [legacy, "mail:postbox"]
    healthcheck: {interval: 1s, retries: 2, test: [CMD, x], timeout: 2s, start_period: 3s, start_interval: 4s}
    hostname: h
    init: true
    ipc: private
    isolation: default
    platform: linux/amd64
    label_file: [a.labels]
    labels: {l: m}
    links: ["b:alias"]
    logging: {driver: none, options: {max-size: 5m, max-file: "2"}}
    networks: {n: {aliases: [other]}}
    ports: [{target: 80, published: 8080, protocol: udp, host_ip: 127.0.0.1, mode: ingress}]
    pull_policy: never
    read_only: true
    secrets: [{source: s, target: t, uid: "1", gid: "2", mode: 0400}]
    security_opt: ["apparmor=profile"]
    stdin_open: true
    tty: true
    stop_grace_period: 5s
    stop_signal: SIGINT
    tmpfs: ["/t:size=5m"]
    ulimits: {nofile: {soft: 5, hard: 6}}
    user: "5"
    userns_mode: host
    volumes:
      - {type: bind, source: ., target: /b, read_only: true, bind: {propagation: private, create_host_path: false}}
      - {type: volume, source: vol, target: /v, volume: {nocopy: true}, x-orlop: {backup: false}}
      - {type: tmpfs, target: /w, tmpfs: {size: 5m, mode: 0700}}
    working_dir: /w
    oom_score_adj: 5
    shm_size: 5m
    sysctls: {net.core.somaxconn: 5}
    group_add: [5]
    domainname: example.org
    dns: [10.0.0.1]
    dns_search: [example.org]
    dns_opt: ["ndots:3"]
    devices: [{source: /dev/null, target: /dev/zero, permissions: r}]
    device_cgroup_rules: ["c 10:229 rwm"]
    gpus: [{capabilities: [nvidia], count: 2}, {driver: amd, device_ids: ["1"]}]
    x-orlop: {drain: 3s}
  b: {image: x, scale: 3, cpus: 1.5, mem_limit: 10m, mem_reservation: 5m, pids_limit: 9, restart: always, networks: [n], x-orlop: {on_partition: stop, egress: [public]}}
  f: {image: z, networks: [n], cpu_quota: 50000, cpu_period: 20000, volumes_from: ["a:ro"],
      x-orlop: {priority: 5, prefer: [node.labels.disk == ssd], avoid: [service == b]}}
  job: {image: x, networks: [n], x-orlop: {schedule: "@daily", timezone: Asia/Tokyo, overlap: allow, deadline: 1m, timeout: 1h, keep: 7}}
  grows: {image: x, networks: [n], x-orlop: {scale: {min: 2, max: 4, cpu: 70%, memory: 50m, requests: 9, up_after: 1s, down_after: 2s}}}
  looks: {image: x, networks: [n], volumes: [/var/run/docker.sock:/var/run/docker.sock], x-orlop: {docker_api: app}}
  routed: {image: x, networks: [n], x-orlop: {route: {host: a.test, path: /x, port: 9, protocol: h2c, certificate: s, key: s}}}
  plain: {image: x, networks: [n], x-orlop: {route: {host: b.test, tls: false}}}
  kept: {image: x, networks: [n], x-orlop: {snapshot: {before: [flush], after: [resume], schedule: "@daily", timezone: Asia/Tokyo, keep: 3, copies: [n2]}}}
  verified: {image: x, networks: [n], volumes: ["/srv/a:/a"], x-orlop: {backup: false, disposable: true, snapshot: {binds: [/srv/a], verify: "@weekly"}}}
networks:
  n:
    name: other
    driver: bridge
    ipam: {driver: default, config: [{subnet: 10.89.0.0/24, gateway: 10.89.0.9}]}
    internal: false
    enable_ipv4: true
    enable_ipv6: false
    labels: {l: m}
volumes: {vol: {name: v, driver: local, labels: {l: m}}}
secrets: {s: {environment: VARIABLE}}
configs: {file: {file: a.env}}
---
services:
  released: {image: x, x-orlop: {route: c.test, canary: {share: 20%, duration: 7m, min_requests: 5}, log_retention: 3d}}
  moved: {image: x, x-orlop: {route: {host: b.test, redirect: {to: "https://a.test", keep_path: false, permanent: true}}}}
  private: {image: x, x-orlop: {route: {host: d.test, basic_auth: {secret: s}}}}
  options:
    image: x
    x-orlop:
      route:
        host: a.test
        path: /x
        https_redirect: false
        allow: [192.0.2.0/24]
        maintenance: true
        maintenance_page: later
        maintenance_allow: [192.0.2.1]
        rate_limit: {requests: 5, period: 7s, burst: 9}
        basic_auth: {users: ["a:{SHA}qUqP5cyxm6YcTAhz05Hph5gvu9M="], realm: r, user_header: X-User}
        forward_auth: {url: "http://released:80/check", copy_headers: [X-Group]}
        strip_prefix: true
        cors: {origins: ["https://b.test"], origin_regex: [c], methods: [PUT], headers: [X-C], expose_headers: [X-D], credentials: true, max_age: 1m}
        redirect_regex: [{match: a, to: b, permanent: true}]
        rewrite_regex: [{match: c, to: d}]
        add_prefix: /y
        request_headers: {X-A: a}
        response_headers: {X-B: b}
        sticky: true
        error_threshold: 25%
secrets: {s: {file: htpasswd}}
---
services:
  idle: {image: x, isolation: microvm, x-orlop: {suspend_after: 5m, kernel: lts}}
---
services:
  db: {image: x, volumes: ["vol:/v"], x-orlop: {standby: {every: 1m, max_loss: 10m, after: 2m}}}
volumes: {vol: }
---
services:
  a: {image: x, restart: always, networks: {n: {ipv4_address: 10.89.0.5}, out: }, healthcheck: {disable: true}}
  b: {image: y, configs: [c, e], secrets: [f], volumes: ["vol:/v"]}
networks: {n: {ipam: {config: [{subnet: 10.89.0.0/24}]}, internal: true}, out: {external: {name: elsewhere}}}
volumes: {vol: {external: {name: old}}}
secrets: {f: {file: a.env, name: g, template_driver: golang}}
configs: {c: {content: text, template_driver: golang}, e: {environment: VARIABLE, name: k}}
---
services:
  a: {extends: {service: base, file: sub/included.yaml}}
  b: {image: x, profiles: [debug]}
  d: {image: z, network_mode: none, uts: host, pid: host, ipc: host, privileged: true, security_opt: ["seccomp:seccomp.json"]}
  e:
    image: z
    container_name: one
    deploy:
      mode: replicated-job
      labels: [a=b]
      update_config: {parallelism: 2, delay: 3s, order: start-first, failure_action: rollback, monitor: 1s, max_failure_ratio: 0.5}
      rollback_config: {parallelism: 3}
      placement: {constraints: [node.role == manager], preferences: [{spread: node.labels.az}], max_replicas_per_node: 3}
  c: {image: z, deploy: {resources: {limits: {cpus: 0.5}}}}
include: [{path: sub/included.yaml, env_file: included.env, project_directory: .}]
---
services:
  a: {image: x, networks: [n], volumes: ["vol:/v"]}
  b: {image: x, networks: {m: , n: {priority: 1}}}
  c: {image: x, networks: {m: {priority: 1}, n: {gw_priority: 1}}}
  d: {image: x, mac_address: "02:42:ac:11:00:02", networks: {m: , n: {mac_address: 02-42-ac-11-00-03, interface_name: lan, use_service_name_alias: false}}}
  e: {image: x, scale: 2, ports: [{target: 80, published: 8080, mode: host}]}
networks: {m: {driver_opts: {com.docker.network.driver.mtu: 1400}, ipam: {config: [{subnet: 192.168.9.0/24, ip_range: 192.168.9.128/25, aux_addresses: {printer: 192.168.9.130}}]}}, n: {external: true}}
volumes: {vol: {external: true}}
---
services:
  a:
    image: x
    annotations: {l: m}
    blkio_config:
      weight: 20
      weight_device: [{path: /dev/sda, weight: 30}]
      device_read_bps: [{path: /dev/sda, rate: 5m}]
      device_read_iops: [{path: /dev/sda, rate: 5}]
      device_write_bps: [{path: /dev/sda, rate: 5m}]
      device_write_iops: [{path: /dev/sda, rate: 5}]
    cpu_shares: 5
    cpuset: "0"
    group_add: [staff]
    mem_limit: 5m
    memswap_limit: 10m
    mem_swappiness: 5
    oom_kill_disable: true
    storage_opt: {size: 5m}
    post_start: [{command: [x], user: "5", privileged: true, working_dir: /w, environment: {A: a}}]
    pre_stop: [{command: [x]}]
    volumes:
      - {type: bind, source: ., target: /b, bind: {propagation: rslave, recursive: disabled}}
      - {type: volume, source: vol, target: /v, volume: {subpath: a}}
      - {type: image, source: y, target: /i, image: {subpath: a}}
    secrets: [s]
    configs: [c, d]
volumes: {vol: {driver_opts: {type: none, o: bind, device: d}}}
secrets: {s: {external: true, name: t}}
configs: {c: {external: {name: t}}, d: {external: true, name: u}}
---
services:
  a:
    pull_policy: refresh
    pull_refresh_after: 2d12h
    build:
      context: ./other
      dockerfile: Other
      args: {A: a}
      ssh: [default, k=./a.env]
      labels: {l: m}
      no_cache: true
      additional_contexts: {c: .}
      network: host
      pull: true
      target: t
      shm_size: 5m
      extra_hosts: ["h:10.0.0.1"]
      isolation: default
      privileged: true
      secrets: [{source: s, target: t}]
      tags: [other]
      ulimits: {nofile: {soft: 5, hard: 6}}
  b: {build: {context: ., no_cache_filter: [t]}}
  c: {build: {context: ., dockerfile_inline: FROM x}}
  d:
    image: x
    develop: {watch: [{path: ., action: sync+exec, target: /t, ignore: [a], include: [b], initial_sync: true, exec: {command: [x]}}]}
secrets: {s: {file: a.env}}
---
services:
  mapped: {image: x, userns_mode: auto, security_opt: ["apparmor=unconfined"]}
---
services:
  a:
    image: x
    use_api_socket: true
    pre_start: [{command: [x], image: y, user: "5", privileged: true, working_dir: /w, environment: {A: a}}]
---
services: {a: {image: x, networks: {n: {ipv6_address: "fd00::5"}}}}
networks: {n: {enable_ipv6: true, ipam: {config: [{subnet: "fd00::/64"}]}}}
