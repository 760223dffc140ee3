# PostgreSQL on three nodes, with automatic failover. Clients connect to primary:5432. See README.md.
name: postgres-ha

x-service: &service
  image: postgres-ha
  build: .
  init: true
  restart: unless-stopped
  deploy:
    replicas: 3
    placement: {max_replicas_per_node: 1}

services:
  # Stores which member is the primary, and which is the synchronous standby.
  etcd:
    <<: *service
    hostname: "etcd-{{.Task.Slot}}"
    user: etcd
    command: [etcd]
    environment:
      ETCD_NAME: "etcd-{{.Task.Slot}}"
      ETCD_DATA_DIR: /var/lib/etcd/data
      ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
      ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
      ETCD_ADVERTISE_CLIENT_URLS: "http://etcd-{{.Task.Slot}}:2379"
      ETCD_INITIAL_ADVERTISE_PEER_URLS: "http://etcd-{{.Task.Slot}}:2380"
      ETCD_INITIAL_CLUSTER: etcd-1=http://etcd-1:2380,etcd-2=http://etcd-2:2380,etcd-3=http://etcd-3:2380
      ETCD_AUTO_COMPACTION_RETENTION: 1h
    volumes: ["etcd-{{.Task.Slot}}:/var/lib/etcd"]
    networks: [members]
    healthcheck:
      test: [CMD, wget, -qO, /dev/null, "http://127.0.0.1:2379/health"]
      start_period: 5m

  # Patroni runs PostgreSQL. It waits for etcd by itself, so there is no depends_on.
  db:
    <<: *service
    hostname: "db-{{.Task.Slot}}"
    user: postgres
    command: [patroni, /run/secrets/patroni.yaml]
    environment:
      PATRONICTL_CONFIG_FILE: /run/secrets/patroni.yaml
    secrets: [patroni.yaml, postgres_password, replication_password]
    volumes: ["db-{{.Task.Slot}}:/var/lib/postgresql"]
    networks: [members]
    shm_size: 256m
    stop_grace_period: 2m
    healthcheck:
      test: [CMD, wget, -qO, /dev/null, "http://127.0.0.1:8008/readiness"]
      start_period: 1h # a new standby first copies the whole database

  # Forwards each connection to the current primary.
  primary:
    <<: *service
    user: haproxy
    command: [haproxy, -db, -f, /haproxy.cfg]
    configs: [haproxy.cfg]
    networks: [members, default]
    deploy: {replicas: 2}
    healthcheck:
      test: [CMD, wget, -qO, /dev/null, "http://127.0.0.1:8008/health"]
      interval: 5s
      retries: 20 # outlasts a failover
      start_period: 5m

networks:
  # etcd and Patroni's API have no authentication, so keep clients off this network.
  members: {internal: true}

configs:
  haproxy.cfg: {file: haproxy.cfg}

secrets:
  patroni.yaml: {file: patroni.yaml, template_driver: golang}
  postgres_password: {external: true}
  replication_password: {external: true}
