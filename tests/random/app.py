"""The app under test, as a Compose file for each release."""
import json
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

NAME = "shop"
HOST = "shop.test"
CLIENT_ADDRESS = "192.0.2.254"
REPORT_PORT = 9  # as in server.c and cluster.sh

# Clients have these targets. The first two are the service `web`; each of the others is a service that stores rows.
PORTS = {"route": 80, "port": 8080, "db": 8081, "queue": 8082, "files": 8083}
WEB = frozenset({"route", "port"})
MOUNTS = {"db": "data:/data", "queue": "/data", "files": "./files:/data"}

# The optional parts of the app, and the share of seeds that have each.
FEATURES = {
    "queue": 0.4,  # a store on an anonymous volume
    "files": 0.4,  # a store on a bind mount
    "api": 0.6,  # a second stateless service, on which web depends
    "secrets": 0.7,  # see SECRETS
    "migration": 0.6,
    "seed": 0.6,  # a second migration, which follows the first and never changes
    "job": 0.4,  # its image is its own, and was imported on one node
    "canary": 0.6,
    "web-needs-db": 0.5,
    "replicas": 0.6,  # web starts with three replicas instead of one
    "static-ipv6": 0.15,  # db has an ipv6_address, which web uses
    "standby": 0.4,  # db has a standby, which rules out its ipv6_address
    "max-loss": 0.5,  # the standby takes over automatically
    "sandbox": 0.15,  # an emulated sandbox runs beside the app
    "disks": 0.6,  # each node has an ext4 file system for its state, so a power cut loses what is not synced
    "volumes-disk": 0.4,  # each node has a file system for its volumes
    "two-servers": 0.4,  # there is no m3, and only the leader has a vote
}
REQUIRED_FEATURES = {"seed": "migration", "max-loss": "standby", "two-servers": "standby"}
# `max_loss` needs three schedulers. The others have data without a standby, which a server loses when it joins again.
THREE_NODE_FEATURES = frozenset({"max-loss", "queue", "files", "sandbox"})

# Each new release has a new token. The password changes with the stores' setting, which is a variable.
SECRETS = {"web": ["password", "token"], "api": ["token"], "migrate": ["token"], "job": ["token"], "db": ["password"]}


class Definition(NamedTuple):
    """What a container runs."""
    service: str
    version: str
    secrets: tuple[str, ...] = ()


@dataclass(frozen=True)
class Release:
    number: int = 1
    defect: str = ""  # "errors", "crash" or "migration"
    stage: str = "3s"  # the duration of its canary stage
    network: int = 0  # a change replaces the network
    store_setting: int = 0  # a change replaces the stores' containers
    store_image: int = 0  # the release that upgraded the stores' image
    token: int = 0  # after a rollback, the release whose token it has kept
    environment: int = 0  # after a rollback of the code only, the release whose environment it has kept

    def store_version(self, setting: str = "") -> str:
        return f"{self.network}.{setting or self.store_setting}.{self.store_image}"

    def token_number(self) -> int:
        return self.token or self.number

    def environment_number(self) -> int:
        return self.environment or self.number

    def version_of(self, service: str, setting: str = "") -> str:
        if service == "seed":
            return "0"
        return self.store_version(setting) if service in MOUNTS else str(self.environment_number())

    def secrets(self) -> dict[str, str]:
        return {"password": f"password-{self.store_setting}", "token": f"token-{self.token_number()}"}


def nodes(features: frozenset[str]) -> tuple[int, ...]:
    return (1, 2) if "two-servers" in features else (1, 2, 3)


def stores(features: frozenset[str]) -> list[str]:
    return [name for name in MOUNTS if name == "db" or name in features]


def store_image(number: int) -> str:
    return f"store-{number}" if number else "server"


def targets_of(service: str, features: frozenset[str]) -> frozenset[str]:
    """What stops working while the service is down. The job depends on db through the migration."""
    if service == "web":
        return WEB
    if service == "api":
        return WEB | {"api"}  # a new replica of web waits for it
    if service == "db":
        return frozenset({"db", "job"}) | (WEB | {"api"} if "web-needs-db" in features else frozenset())
    return frozenset({service})


def container(*arguments: object, **keys: Any) -> dict[str, Any]:
    return {"image": "server", "pull_policy": "never", "command": ["/server", *map(str, arguments)], **keys}


def server(target: str, *arguments: object, **keys: Any) -> dict[str, Any]:
    check = {"test": ["CMD", "/server", "get", "127.0.0.1", "/"], "interval": "30s", "start_period": "10m", "start_interval": "300ms"}
    ports = [f"{PORTS[target]}:80"] if target in PORTS else []
    return container(*arguments, hostname="{{.Node.Hostname}}", ports=ports, restart="unless-stopped", healthcheck=check, **keys)


def compose(features: frozenset[str], release: Release) -> dict[str, Any]:
    image = store_image(release.store_image)
    services = {name: server(name, "store", release.store_version("$SETTING"), image=image, volumes=[MOUNTS[name]]) for name in stores(features)}
    network: dict[str, Any] = {"name": f"{NAME}_{release.network}", "enable_ipv6": release.network % 2 == 1}
    db = "db"
    if "standby" in features:
        services["db"]["x-orlop"] = {"standby": {"every": "3s", "max_loss": "1h", "after": "15s"} if "max-loss" in features else "3s"}
    elif "static-ipv6" in features:
        prefix = f"fd00:{release.network + 1}::"
        db = prefix + "10"
        network |= {"enable_ipv6": True, "ipam": {"config": [{"subnet": prefix + "/64"}]}}
        services["db"]["networks"] = {"default": {"ipv6_address": db}}

    needs_db = "web-needs-db" in features
    after = {"db": {"condition": "service_healthy"}} if needs_db else {}
    if "migration" in features:
        services["migrate"] = container("exit", int(release.defect == "migration"), depends_on=after)
        completed = {"condition": "service_completed_successfully"}
        if "seed" in features:
            services["seed"] = container("exit", 0, depends_on={"migrate": completed})
        after = after | {"seed" if "seed" in features else "migrate": completed}
    if "job" in features:
        services["job"] = container("get", CLIENT_ADDRESS, f"/{release.number}", image="job", depends_on=after)
        services["job"]["x-orlop"] = {"schedule": "@every 4s"}

    update_config = {"monitor": "1s"}
    if "api" in features:
        update_config["failure_action"] = "rollback"
        services["api"] = server("api", "web", release.number, 200, depends_on=after, deploy={"update_config": update_config})
        after = after | {"api": {"condition": "service_healthy"}}

    command = ["web", release.number, 500 if release.defect == "errors" else 200] + [db] * needs_db
    deploy = {"replicas": 3 if "replicas" in features else 1, "update_config": update_config}
    services["web"] = server("port", *(["exit", release.number] if release.defect == "crash" else command), depends_on=after, deploy=deploy)
    services["web"]["x-orlop"] = {"route": f"http://{HOST}"}
    if "canary" in features:
        services["web"]["x-orlop"]["canary"] = {"share": "50%", "duration": release.stage}

    for name, service in services.items():
        service["environment"] = {"DEFINITION": f"{name} {release.version_of(name, '$SETTING')}", "REPORT_HOST": CLIENT_ADDRESS}
        service["secrets"] = SECRETS.get(name, []) if "secrets" in features else []
    return {"name": NAME, "services": services, "volumes": {"data": {}}, "networks": {"default": network},
            "secrets": {name: {"file": name} for name in release.secrets() if "secrets" in features}}


def definitions(features: frozenset[str], release: Release) -> set[Definition]:
    return {Definition(name, release.version_of(name), tuple(release.secrets()[secret] for secret in sorted(service["secrets"])))
            for name, service in compose(features, release)["services"].items()}


def with_password_of(definitions: set[Definition], release: Release) -> set[Definition]:
    """A restore of db alone gives its saved password to the services that share it."""
    password = release.secrets()["password"]
    return {each._replace(secrets=tuple(password if value.startswith("password-") else value for value in each.secrets)) for each in definitions}


def write_project(directory: Path, features: frozenset[str], release: Release) -> None:
    (directory / "compose.yaml").write_text(json.dumps(compose(features, release), indent=1))
    (directory / ".env").write_text(f"SETTING={release.store_setting}\n")
    for name, value in release.secrets().items():
        (directory / name).write_text(value + "\n")
