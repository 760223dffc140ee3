# Orlop fills in the placeholders for each replica.
scope: postgres-ha
name: "db-{{.Task.Slot}}"

etcd3:
  hosts: etcd-1:2379,etcd-2:2379,etcd-3:2379

restapi:
  listen: 0.0.0.0:8008
  connect_address: "db-{{.Task.Slot}}:8008"

# Read only at the first start. Later, change the settings under `dcs` with `patronictl edit-config`.
bootstrap:
  initdb: [data-checksums]
  dcs:
    ttl: 20 # seconds until an unresponsive primary is replaced; at least loop_wait + 2 * retry_timeout
    loop_wait: 2
    retry_timeout: 9
    synchronous_mode: true
    synchronous_mode_strict: true # without a standby, commits wait
    postgresql:
      use_pg_rewind: true # a former primary rejoins without a full copy
      parameters:
        max_slot_wal_keep_size: 10GB # limits the WAL that is kept for a standby that is down

postgresql:
  listen: 0.0.0.0:5432
  connect_address: "db-{{.Task.Slot}}:5432"
  data_dir: /var/lib/postgresql/data
  pgpass: /dev/shm/pgpass # keeps the passwords off the disk
  pg_hba:
    - local all postgres peer
    - host replication replicator all scram-sha-256
    - host all all all scram-sha-256
  authentication:
    superuser:
      username: postgres
      password: |-
        {{secret "postgres_password"}}
    replication:
      username: replicator
      password: |-
        {{secret "replication_password"}}
