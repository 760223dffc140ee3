"""The columns of the matrix: each mutating command, its visible effect, and the conditions that may prevent it."""
from dataclasses import dataclass
from typing import Callable

VOLUME = {"volume-node-down"}
NODE = VOLUME | {"worker-down", "leader-down"}
DISK, DRAIN, ROLLOUT, CAPACITY = {"disk-full"}, {"node-drained"}, {"failed-rollout"}, {"no-capacity"}


@dataclass
class Command:
    line: str
    effect: Callable  # of the cell: true once the command has taken effect
    prevented_by: set = frozenset()  # under any other condition the command must succeed
    setup: tuple = ()  # before the condition
    undo: str = ""
    stops: str = ""  # the services that are then meant not to respond
    discards: bool = False  # its purpose is to discard writes
    refused: str = ""  # it must always fail, with this in its message
    cause: str = ""  # a cause that its message may name instead of the condition
    alone: bool = False  # it affects other apps, so it runs after their cells
    standby: bool = False  # db has one


def shows(line, text):
    return lambda c: c.expand(text) in c.app.orlop(c.expand(line))[1]


def lacks(line, text):
    return lambda c: c.expand(text) not in c.app.must(c.expand(line))


def printed(text):
    return lambda c: text in c.output


def running(n):
    return lambda c: len(c.app.must("ps -q web").split()) == n and c.app.replicas()


def web_off(c):
    return not c.app.web() and not c.app.web() and not c.app.web()


def db_off(c):
    return not c.app.read()


def all_off(c):
    return web_off(c) and db_off(c)


def restarted(c):
    now = c.app.replicas()
    return now and not now & c.replicas_before


def wrote(name):
    return lambda c: (c.app.directory / name).exists()


SNAPSHOT = ("snapshot create --name {app}-kept",)
COMMANDS = {
    "up-new": Command("up", lambda c: c.app.serves("1") and c.app.read(), VOLUME | DISK | CAPACITY | ROLLOUT, ("down",)),
    "up-same": Command("up", running(3), VOLUME | DISK | ROLLOUT),
    "up-web": Command("RELEASE=2 up", lambda c: c.app.serves("2"), VOLUME | DISK | CAPACITY),
    "up-db": Command("SETTING=2 up db", shows("exec -T db env", "SETTING=2"), VOLUME | DISK),
    "create": Command("create", shows("ps -a", "-db-1"), VOLUME | DISK | CAPACITY, ("down",), stops="web db"),
    "down": Command("down", all_off, VOLUME, stops="web db"),
    "down-volumes": Command("down -v", lambda c: all_off(c) and lacks("volume ls", "{app}_data")(c), VOLUME, stops="web db", discards=True),
    "scale-up": Command("scale web=4", running(4), DISK | CAPACITY | ROLLOUT),
    "scale-down": Command("scale web=1", running(1), DISK | ROLLOUT),
    "rollback": Command("app rollback {app} --to 1", lambda c: c.app.serves("1"), VOLUME | DISK | CAPACITY, ("RELEASE=2 up",)),
    "stop-web": Command("stop web", web_off, NODE, stops="web"),
    "stop-db": Command("stop db", db_off, VOLUME, stops="db"),
    "start-web": Command("start web", running(3), DISK | CAPACITY | ROLLOUT, ("stop web",), stops="web"),
    "start-db": Command("start db", lambda c: c.app.read(), VOLUME | DISK, ("stop db",), stops="db"),
    "restart-web": Command("restart web", restarted, DISK | ROLLOUT | CAPACITY),
    "restart-db": Command("restart db", lambda c: c.app.read(), VOLUME | DISK),
    "kill": Command("kill", all_off, NODE, stops="web db"),
    "pause": Command("pause db", db_off, VOLUME, undo="unpause db", stops="db"),
    "unpause": Command("unpause db", lambda c: c.app.read(), VOLUME, ("pause db",), undo="unpause db", stops="db"),
    "rm": Command("rm -f -s web", web_off, stops="web"),
    # A one-off or a job run starts at most once. If it is assigned before its node is known to be down, it stays there.
    "run-web": Command("run --rm -T --no-deps web echo ran", printed("ran\n"), NODE | DISK | CAPACITY),
    "run-db": Command("run --rm -T db ls /www/data", printed("rows\n"), VOLUME | DISK),
    "exec": Command("exec -T db touch /www/data/file", shows("exec -T db ls /www/data", "file\n"), VOLUME | DISK),
    "cp": Command("cp compose.yaml db:/www/data/", shows("exec -T db cat /www/data/compose.yaml", "written"), VOLUME | DISK),
    "commit": Command("commit db committed", shows("image ls", "committed"), VOLUME | DISK),
    "job-run": Command("job run job", shows("logs job", "job done"), NODE | DISK),
    "snapshot-create": Command("snapshot create --name fresh", shows("snapshot ls", "fresh"), NODE | DISK | ROLLOUT),
    "snapshot-rm": Command("snapshot rm {app}-kept", lacks("snapshot ls", "{app}-kept"), setup=SNAPSHOT),
    "snapshot-copy": Command("snapshot copy {app}-kept {client}", shows("snapshot inspect {app}-kept", "{client}"), NODE | DISK, SNAPSHOT),
    "snapshot-export": Command("snapshot export {app}-kept exported", wrote("exported"), NODE | DISK, SNAPSHOT),
    "snapshot-rollback": Command("restore --from {app}-kept --no-snapshot --yes", lambda c: c.app.serves("1") and c.app.read() and c.last_row not in c.app.read(),
                                 NODE | DISK | CAPACITY, SNAPSHOT, discards=True),
    "clone": Command("clone {app} copy", shows("-p copy exec -T db ls /www/data", "rows\n"), NODE | DISK | CAPACITY | ROLLOUT, undo="down -v -p copy"),
    "move": Command("move db {client}", shows("ps db --format {{{{.Node}}}}", "{client}"), VOLUME | DISK),
    "failover": Command("failover db", lambda c: c.app.read() and f"to {c.app.must('ps db --format {{.Node}}').strip()}: no writes" in c.output,
                        NODE | DISK | DRAIN, cause="standby", standby=True),
    "volume-rm": Command("volume rm {app}_data", lacks("volume ls", "{app}_data"), VOLUME | ROLLOUT, ("down",), stops="web db", discards=True),
    "image-tag": Command("image tag busybox tagged", shows("image ls", "tagged"), DISK),
    "image-rm": Command("image rm obsolete", lacks("image ls", "obsolete"), setup=("image tag busybox obsolete",)),
    "token-create": Command("token create --role viewer", shows("token ls", "viewer"), DISK),
    "backup": Command("backup state --unencrypted saved", wrote("saved")),
    "node-label": Command("node label {victim} rack=north", shows("node inspect {victim}", "north"), DISK),
    "node-cordon": Command("node cordon {victim}", shows("node ls", "cordon"), undo="node activate {victim}", alone=True),
    "node-rm": Command("node rm {home}", lacks("node ls", "{home}"), refused="{home}", alone=True),
    "node-rebalance": Command("node rebalance", running(3), DISK, alone=True),
    "ca-rotate": Command("ca rotate", lambda c: c.app.must("ca ls") != c.certificates_before, NODE | DISK, alone=True),
    "node-drain": Command("node drain {victim}", lacks("ps web --format {{{{.Node}}}}", "{victim}"), NODE | DISK | CAPACITY,
                          undo="node activate {victim}", cause="stays: volume", alone=True),
}
COMMANDS["tenant-lock"] = Command("tenant lock unpaid", shows("tenant ls", "locked"), setup=("tenant create unpaid",))
for kind, create in {"volume": "create {}", "network": "create {}", "secret": "create {} compose.yaml", "tenant": "create {}",
                     "webhook": "add {} http://127.0.0.1:9/ --kind node.down"}.items():
    COMMANDS[f"{kind}-create"] = Command(f"{kind} {create.format('added')}", shows(f"{kind} ls", "added"), DISK)
    COMMANDS.setdefault(f"{kind}-rm", Command(f"{kind} rm obsolete", lacks(f"{kind} ls", "obsolete"),
                                              setup=(f"{kind} {create.format('obsolete')}",)))

# What runs without ORLOP_FULL.
SUBSET = {
    "worker-down": ["down-volumes", "up-web", "restart-web", "rm"],
    "leader-down": ["scale-up", "up-db", "job-run", "move"],
    "volume-node-down": ["up-db", "down", "run-db", "snapshot-create", "node-rm"],
    "node-drained": ["snapshot-rollback", "start-web", "clone"],
    "disk-full": ["down-volumes", "stop-db", "snapshot-rm", "up-db"],
    "failed-rollout": ["scale-up", "restart-web", "rollback", "node-drain"],
    "no-capacity": ["scale-up", "run-web", "up-new"],
}
