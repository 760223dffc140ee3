"""A plan: the app's features and a list of steps. It is a pure function of the seed, and has a text form."""
import re
from dataclasses import dataclass, replace
from random import Random

import app
from steps import KINDS

LENGTH = 12
OVERLAP_SHARE = 0.3
FOLLOW_SHARE = 0.7


@dataclass(frozen=True)
class Step:
    kind: str
    arguments: dict[str, str]
    delay: float | None = None  # it starts this many seconds after the start of the previous step, instead of after its checkpoint

    def __str__(self) -> str:
        prefix = [] if self.delay is None else [f"+{self.delay:g}"]
        return " ".join([*prefix, self.kind, *(f"{name}={value}" for name, value in self.arguments.items())])


@dataclass(frozen=True)
class Plan:
    features: frozenset[str]
    steps: tuple[Step, ...]

    def __str__(self) -> str:
        return "".join(f"{line}\n" for line in [" ".join(["app", *sorted(self.features)]), *self.steps])

    def groups(self) -> list[list[Step]]:
        """The steps between checkpoints."""
        groups: list[list[Step]] = []
        for step in self.steps:
            if step.delay is None:
                groups.append([])
            groups[-1].append(step)
        return groups


def available(value: str, features: frozenset[str]) -> bool:
    if "m3" in value.split(","):
        return 3 in app.nodes(features)
    return value in features or value not in app.FEATURES


def usable(features: frozenset[str]) -> frozenset[str]:
    features = frozenset(name for name in features if app.REQUIRED_FEATURES.get(name, name) in features)
    return features - app.THREE_NODE_FEATURES if "two-servers" in features else features


def can_overlap(before: list[Step], kind: str) -> bool:
    return bool(before) and before[-1].delay is None and KINDS[before[-1].kind].overlap != "never" and KINDS[kind].overlap == "any"


def normalize(plan: Plan) -> Plan:
    """Removes the features, steps and overlaps whose preconditions do not hold."""
    flags = features = usable(plan.features)
    steps: list[Step] = []
    for step in plan.steps:
        if KINDS[step.kind].possible(flags) and all(available(value, features) for value in step.arguments.values()):
            steps.append(step if can_overlap(steps, step.kind) else replace(step, delay=None))
            flags = KINDS[step.kind].apply(flags)
    return Plan(features, tuple(steps))


def generate(seed: int, length: int = LENGTH) -> Plan:
    """Swarm testing: each seed uses only some features and kinds of steps, so those meet each other often."""
    random = Random(seed)
    flags = features = usable(frozenset(name for name, share in app.FEATURES.items() if random.random() < share))
    enabled = [name for name in sorted(KINDS) if random.random() < KINDS[name].share]
    steps: list[Step] = []
    while len(steps) < length:
        names = [name for name in enabled if KINDS[name].possible(flags)] or ["scale"]
        followers = [name for name in sorted(KINDS) if steps and KINDS[name].follows in KINDS[steps[-1].kind].sets and KINDS[name].possible(flags)]
        if followers and random.random() < FOLLOW_SHARE:
            names = followers
        # A repetition finds less than a kind that has not run yet.
        weights = [KINDS[name].weight / (1 + sum(step.kind == name for step in steps)) for name in names]
        name = random.choices(names, weights)[0]
        arguments = {key: random.choice([value for value in values if available(value, features)]) for key, values in KINDS[name].choices.items()}
        overlaps = can_overlap(steps, name) and random.random() < OVERLAP_SHARE
        steps.append(Step(name, arguments, random.choice([0.1, 0.5, 2]) if overlaps else None))
        flags = KINDS[name].apply(flags)
    return Plan(features, tuple(steps))


def synopsis(kind: str) -> str:
    return " ".join([kind, *(f"{name}={'|'.join(dict.fromkeys(values))}" for name, values in KINDS[kind].choices.items())])


def syntax() -> str:
    return "\n".join([f"A plan starts with `app` and any of: {' '.join(app.FEATURES)}",
                      "Each further line is a step. With +SECONDS before it, it starts that long after the start of the previous one.",
                      *(f"  {synopsis(kind)}" for kind in sorted(KINDS))])


def parse_step(words: list[str]) -> Step:
    line = " ".join(words)
    delay = float(words.pop(0)) if re.fullmatch(r"\+\d*\.?\d+", words[0]) else None
    if not words or words[0] not in KINDS:
        raise ValueError(f"unknown step: {line}; --help lists the steps")
    arguments, choices = dict(word.partition("=")[::2] for word in words[1:]), KINDS[words[0]].choices
    if arguments.keys() != choices.keys() or any(value not in choices[name] for name, value in arguments.items()):
        raise ValueError(f"{line}: expected {synopsis(words[0])}")
    return Step(words[0], arguments, delay)


def parse(text: str) -> Plan:
    lines = [words for line in text.splitlines() if (words := line.partition("#")[0].split())]
    if not lines or lines[0][0] != "app" or not set(lines[0][1:]) <= app.FEATURES.keys():
        raise ValueError(f"a plan starts with `app`, followed by any of: {' '.join(app.FEATURES)}")
    plan = Plan(frozenset(lines[0][1:]), tuple(parse_step(words) for words in lines[1:]))
    if normalize(plan) != plan:
        raise ValueError(f"the preconditions of some steps do not hold; this much is possible:\n{normalize(plan)}")
    return plan
