#!/bin/bash
# Swarm's part of Docker's API: `docker stack`, `service`, `node` and `secret`, and what Traefik's provider asks.
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/docker.sh"
command -v docker >/dev/null && python3 -c 'import docker' 2>/dev/null || { echo "SKIP: needs the program docker, and python3-docker"; exit 77; }
deploy() { docker stack deploy --detach --resolve-image never -c stack.yaml shop; }
services() { docker "$@" --format '{{.Name}} {{.Mode}} {{.Replicas}} {{.Ports}}' | xargs; }
shows() { [ "$(services stack services "$1")" = "$2" ]; }
running() { docker service ps -q --no-trunc --filter desired-state=running "$1" | sort | xargs; }
served() { [ "$(curl -s http://127.0.0.1:8090/)" = "$1" ]; }

orlop dev --detach --docker-api || fail "dev --docker-api"
import busybox
cd "$test_dir" || fail cd
node=$(docker info --format '{{.Swarm.NodeID}}')
expect "docker node ls" "$node true Ready Active Leader" "$(docker node ls --format '{{.Hostname}} {{.Self}} {{.Status}} {{.Availability}} {{.ManagerStatus}}')"
quiet docker node update --label-add zone=a "$node"

echo hush >secret
echo page >config
cat >stack.yaml <<'YAML'
services:
  web:
    image: busybox
    init: true
    command: ["sh", "-c", "echo $$SAYS $$(cat /run/secrets/key /page) | tee index.html; exec httpd -f"]
    environment: {SAYS: one}
    ports: ["8090:80"]
    secrets: [key]
    configs: [page]
    deploy:
      labels: {traefik.enable: "true"}
      placement: {constraints: [node.labels.zone == a]}
      resources: {limits: {memory: 64M}}
      update_config: {parallelism: 0, monitor: 1ms}
  db:
    image: busybox
    init: true
    command: ["sleep", "inf"]
    volumes: ["data:/data"]
    deploy: {mode: global}
volumes: {data: {}}
secrets: {key: {file: secret}}
configs: {page: {file: config}}
YAML
quiet deploy
wait_until 60 shows shop "shop_db global 1/1 shop_web replicated 1/1 *:8090->80/tcp" || fail "docker stack services: $(services stack services shop)"
wait_until 60 served "one hush page" || fail "it does not answer"
expect "they know each other" "one hush page" "$(docker exec "$(docker ps -qf label=com.docker.swarm.service.name=shop_db)" wget -qO- http://web/)"
logged() { docker service logs shop_web | grep -E "^shop_web\.1\.[0-9.]+@$node +\| one hush page\$"; }
wait_until 60 logged || fail "docker service logs: $(docker service logs shop_web 2>&1)"

first=$(running shop_web)
quiet deploy
expect "the same again is no new version" 1 "$(docker service inspect -f '{{.Version.Index}}' shop_web)"
quiet docker service scale shop_web=2
expect "docker service scale" "shop_web.1 Running shop_web.2 Running" "$(docker service ps --format '{{.Name}} {{.CurrentState}}' shop_web | cut -d' ' -f1,2 | xargs)"
expect_match "and what ran goes on" "$first" "$(running shop_web)"
quiet docker service update --env-add SAYS=two --replicas 1 shop_web
wait_until 60 served "two hush page" || fail "docker service update"
quiet docker service rollback --detach shop_web
wait_until 60 served "one hush page" || fail "docker service rollback"
back() { [ "$(docker service inspect -f '{{.UpdateStatus.State}}' shop_web)" = rollback_completed ]; }
quiet docker service update --detach --env-add SAYS=ill --health-cmd false --health-interval 100ms --health-retries 1 --update-failure-action rollback shop_web
wait_until 60 back || fail "an update that fails: $(docker service inspect shop_web)"
expect "what is wanted after it" "[SAYS=one]" "$(docker service inspect -f '{{.Spec.TaskTemplate.ContainerSpec.Env}}' shop_web)"
quiet timeout 120 docker service scale shop_web=2
expect "what was scaled" "[SAYS=one] 2/2" "$(docker service inspect -f '{{.Spec.TaskTemplate.ContainerSpec.Env}}' shop_web) $(docker service ls -f name=shop_web --format '{{.Replicas}}')"
expect "the target of a rollback" "[SAYS=one]" "$(docker service inspect -f '{{.PreviousSpec.TaskTemplate.ContainerSpec.Env}}' shop_web)"

echo other >secret
expect_code 1 deploy
expect_match "a secret that has changed" "secret shop_key already exists with different data" "$out"
expect_code 1 docker secret rm shop_key
expect_code 1 docker service create --detach --no-resolve-image --name shop_web busybox
expect_match "a name that is taken" "service shop_web already exists" "$out"
expect_code 1 docker service create --detach --no-resolve-image --env 'A={{.Service.Labels}}' busybox
expect_match "an unknown template" "ContainerSpec.Env: templates support only" "$out"

# An app of a Compose file is a stack, too.
cat >compose.yaml <<'YAML'
name: blog
services:
  web:
    image: busybox
    init: true
    command: ["httpd", "-f"]
    cap_drop: [NET_RAW]
    volumes: ["data:/data:ro"]
    deploy: {labels: {traefik.enable: "true"}}
  ill:
    image: busybox
    init: true
    command: ["sleep", "inf"]
    healthcheck: {test: ["CMD", "false"], interval: 1h, start_period: 1h, start_interval: 1h}
    deploy: {labels: {traefik.enable: "true"}}
volumes: {data: {}}
YAML
quiet orlop up -d
quiet docker create --name alone busybox
expect "docker stack ls" "blog 2 shop 2" "$(docker stack ls --format '{{.Name}} {{.Services}}' | xargs)"
quiet docker service scale --detach blog_web=2
wait_until 60 shows blog "blog_ill replicated 0/1 blog_web replicated 2/2" || fail "scaled: $(services stack services blog)"
expect_code 1 docker service update --detach --env-add A=b blog_web
expect_match "all else is its file's" "is defined by the Compose file of app blog" "$out"
expect_code 1 docker service rm blog_web

python3 - <<'PY' || fail "python3-docker"
import docker
client = docker.from_env()
api = client.api

# The calls of Traefik's swarm provider: what it takes for a server is one, and what is not healthy is none.
networks = {n["Id"] for n in api.networks(filters={"scope": "swarm"})}
servers = {s["Spec"]["Name"]: [a["Addresses"][0].split("/")[0]
                               for t in api.tasks({"service": s["ID"], "desired-state": "running"}) if t["Status"]["State"] == "running"
                               for a in t["NetworksAttachments"] if a["Network"]["ID"] in networks]
           for s in api.services() if s["Spec"]["Labels"].get("traefik.enable") == "true"}
assert servers.keys() == {"blog_ill", "blog_web", "shop_web"} and not servers["blog_ill"] and len(servers["blog_web"]) == 2, servers
assert set(servers["blog_web"]) == {client.containers.get("blog-web-%d" % n).exec_run("hostname -i").output.decode().strip() for n in (1, 2)}

job = client.services.create("busybox", ["echo", "done"], name="job", mode={"ReplicatedJob": {"MaxConcurrent": 1, "TotalCompletions": 1}})
assert next(job.logs(stdout=True, follow=True)) == b"done\n"
api.update_service(job.id, job.version, labels={"a": "b"}, fetch_current_spec=True)
try:
    api.update_service(job.id, job.version, labels={"a": "c"}, fetch_current_spec=True)
    raise SystemExit("a version that is out of date is taken")
except docker.errors.APIError as e:
    assert "update out of sequence" in e.explanation
job.remove()
PY

quiet docker stack rm shop
expect_empty "docker stack rm" eval 'docker service ls -qf name=shop && docker network ls -qf name=shop && docker secret ls -q && docker config ls -q && orlop app ls | grep service-'
expect "its volume stays" shop_data "$(docker volume ls -qf name=shop)"
