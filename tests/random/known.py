"""The list of known failures. They are printed, and do not fail a run. Delete an entry with the fix of its fault."""
from dataclasses import dataclass

from oracle import Violation


@dataclass(frozen=True)
class Known:
    name: str
    text: str
    # Each is "KIND SUBJECT CIRCUMSTANCE...", as the run prints a violation. All words must match, and a|b matches either.
    patterns: list[str]


KNOWN: list[Known] = []


def matches(pattern: str, violation: Violation) -> bool:
    kinds, subjects, *circumstances = (set(word.split("|")) for word in pattern.split())
    return violation.kind in kinds and violation.subject in subjects and all(names & violation.circumstances for names in circumstances)


def match(violation: Violation) -> Known | None:
    return next((entry for entry in KNOWN if any(matches(pattern, violation) for pattern in entry.patterns)), None)
