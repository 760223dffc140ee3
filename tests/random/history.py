"""What a run records, and all that the oracle knows. Times are seconds on the clock of clock.py."""
from dataclasses import dataclass, field
from math import inf

from app import Definition

Probe = tuple[str, int]  # a target of app.PORTS, and the node to which the client connects


@dataclass
class Interval:
    start: float
    end: float

    def overlaps(self, other: "Interval") -> bool:
        return self.start <= other.end and other.start <= self.end


@dataclass
class Request(Interval):
    target: str
    node: int
    error: str = ""
    release: int = 0  # of the web replica that responded
    host: int = 0  # the node that responded; for a failed request, the last one that did for this target
    row: int = 0  # written to a store


@dataclass
class Read(Interval):
    store: str
    rows: frozenset[int]


@dataclass
class Reset(Interval):
    """The operator asked to replace a store's data: with nothing, or with the copy that was started at `saved`."""
    store: str
    saved: float = -inf
    succeeded: bool = True


@dataclass
class Divergence(Interval):
    """A restore has warned that a store may still serve on an unreachable node. It ends after the repair."""
    store: str
    node: int
    kept: frozenset[int] = frozenset()  # the rows that were then on that node, if `status` reported a diverged copy there


@dataclass
class Loss(Interval):
    """The rows that this node acknowledged in the interval may be only there: a failover has reported that, or the node was removed."""
    store: str
    node: int


@dataclass
class Report(Interval):
    """One process has said what it runs, from its first datagram to its last."""
    definition: Definition
    one_off: bool = False


@dataclass
class Command(Interval):
    line: str
    code: int | None  # None: it did not end
    output: str = ""


@dataclass
class Status(Interval):
    health: str  # empty if the command failed
    problems: tuple[str, ...] = ()


@dataclass
class Span(Interval):
    """A step or a lasting condition. Its name is a circumstance of the violations that it overlaps."""
    name: str
    downtime: frozenset[str] = frozenset()  # the targets that the operator expects to fail
    victims: frozenset[int] = frozenset()  # the nodes that have a failure
    stopped: bool = False  # the downtime is the purpose, so `status` need not report it


@dataclass
class Canary(Interval):
    """A release is in its canary stage, so only the route may reach it."""
    release: int
    defective: bool = False


@dataclass
class Unmet(Interval):
    """The driver waited for a condition, and gave up."""
    kind: str
    subject: str
    text: str


@dataclass
class History:
    features: frozenset[str] = frozenset()
    requests: list[Request] = field(default_factory=list)
    job_runs: list[Request] = field(default_factory=list)
    reads: list[Read] = field(default_factory=list)
    resets: list[Reset] = field(default_factory=list)
    divergences: list[Divergence] = field(default_factory=list)
    losses: list[Loss] = field(default_factory=list)
    reports: list[Report] = field(default_factory=list)
    commands: list[Command] = field(default_factory=list)
    statuses: list[Status] = field(default_factory=list)
    spans: list[Span] = field(default_factory=list)
    canaries: list[Canary] = field(default_factory=list)
    unmet: list[Unmet] = field(default_factory=list)
    rejected: dict[int, float] = field(default_factory=dict)  # release: the time from which it must not run
    recovered: set[int] = field(default_factory=set)  # the rows that the operator has read from copies that Orlop listed
    deployed: set[Definition] = field(default_factory=set)
    bad_migrations: set[int] = field(default_factory=set)  # releases

    def text(self) -> str:
        records: list[Interval] = [record for value in vars(self).values() if isinstance(value, list) for record in value]
        return "".join(f"{record}\n" for record in sorted(records, key=lambda r: r.start)) + f"rejected: {self.rejected}\n"
