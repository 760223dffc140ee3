"""Reduces a failing plan by delta debugging. No I/O: the caller runs the candidates."""
from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import islice

from plan import Plan, normalize


def simplifications(plan: Plan) -> Iterator[Plan]:
    """Simpler plans, the largest cuts first."""
    steps = plan.steps
    size = len(steps)
    while size:
        size = (size + 1) // 2
        for i in range(0, len(steps), size):
            yield replace(plan, steps=steps[:i] + steps[i + size:])
        if size == 1:
            break
    for feature in sorted(plan.features):
        yield replace(plan, features=plan.features - {feature})
    for i, step in enumerate(steps):
        if step.delay is not None:
            yield replace(plan, steps=(*steps[:i], replace(step, delay=None), *steps[i + 1:]))


def shrink(plan: Plan, fail: Callable[[list[Plan]], list[bool]], batch_size: int = 1) -> Iterator[Plan]:
    """Yields ever simpler failing plans. From the last, no single step, feature or overlap can be removed."""
    passed: set[str] = set()
    while True:
        candidates = {str(candidate): candidate for candidate in map(normalize, simplifications(plan))}
        batch = list(islice((candidate for text, candidate in candidates.items() if text not in passed), batch_size))
        if not batch:
            return
        failing = [candidate for candidate, failed in zip(batch, fail(batch)) if failed]
        passed |= {str(candidate) for candidate in batch if candidate not in failing}
        if failing:
            plan = min(failing, key=lambda candidate: len(candidate.steps))
            yield plan
