services:
  web:
    image: nginx
    container_name: web
    privileged: true
    pid: host
    devices: [/dev/fuse]
    logging: {driver: gelf, options: {tag: x}}
    pull_policy: always
    deploy:
      mode: replicated
      placement: {constraints: [node.role == manager]}
      update_config: {parallelism: 2, order: start-first, failure_action: rollback}
      rollback_config: {failure_action: rollback}
    security_opt: ["no-new-privileges:true", "mask=/proc/mine"]
    volumes: [{type: cluster, source: x, target: /x}, "logs:/logs:cachde"]
    ports: ["8000-8010:80", "53:53/sctp", "8080:80"]
    links: [other, "other:later"]
    volumes_from: ["container:x"]
    ulimits: {nofile: 10}
    tmpfs: ["/t:uid=five"]
  other: {image: x, networks: [n], build: .}
  later:
    image: x
    userns_mode: private
    volumes:
      - {type: volume, source: logs, target: /l, volume: {subpath: a/b}}
      - {type: bind, source: ./d, target: /d, bind: {propagation: rslave}}
      - ./e:/e:rw,shared
      - ./f:/f:rprivate
  fine: {image: x, tty: false, userns_mode: host}
  beside: {image: x, network_mode: "service:fine", ipc: "service:fine", ports: ["1:1"], shm_size: 1m, sysctls: {net.core.somaxconn: 5}}
  lost: {image: x, network_mode: "container:another-app-1", pid: "pod:x"}
networks:
  n: {driver: ipvlan, attachable: true, enable_ipv6: true, driver_opts: {parent: eth0}}
volumes:
  logs: {driver: nfs}
