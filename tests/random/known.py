"""The list of known failures. They are printed, and do not fail a run. Delete an entry with the fix of its fault."""
from dataclasses import dataclass

from oracle import Violation


@dataclass(frozen=True)
class Known:
    name: str
    text: str
    # Each is "KIND SUBJECT CIRCUMSTANCE...", as the run prints a violation. All words must match, and a|b matches either.
    patterns: list[str]


KNOWN = [
    Known("mixed-release", "a stateless service stays on a rejected release if another service depends on it",
          ["rejected-release api after-rejection"]),
    Known("mixed-secrets", "a copy of a partly accepted release pairs the new definitions with the old secrets",
          ["never-deployed api|db|migrate clone|restore|second-cluster|verify-snapshot|verify-backup"]),
    Known("mixed-revert", "the revert of a network change pairs a service of one release with the secret of another",
          ["never-deployed job|api network-change network-revert|after-crash|failure"]),
    Known("network-not-reverted", "after the first of two migrations has failed, the database stays on the new network and web on the old",
          ["outage route|port seed web-needs-db after-bad-migration network-revert"]),
    Known("run-redeploys", "`run` gives the checkout's secrets to the services of another release, and starts them even if it was rejected",
          ["never-deployed web|api|job|migrate run"]),
    Known("rejected-migration", "`start` and a cluster restore repeat a failed migration, and the services behind a second migration stay down",
          ["rejected-release migrate stop-and-start|second-cluster",
           "outage route|port|api|job seed after-bad-migration stopped"]),
]


def matches(pattern: str, violation: Violation) -> bool:
    kinds, subjects, *circumstances = (set(word.split("|")) for word in pattern.split())
    return violation.kind in kinds and violation.subject in subjects and all(names & violation.circumstances for names in circumstances)


def match(violation: Violation) -> Known | None:
    return next((entry for entry in KNOWN if any(matches(pattern, violation) for pattern in entry.patterns)), None)
