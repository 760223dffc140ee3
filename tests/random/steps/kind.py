"""The decorator that declares a kind of step."""
from collections.abc import Callable, Coroutine
from dataclasses import dataclass
from typing import Any, Literal

Action = Callable[..., Coroutine[Any, Any, None]]
# never: it runs alone. first: other steps may start while it runs. any: it may also start while another runs.
Overlap = Literal["never", "first", "any"]
ANY_NODE = "m1 m2 m3 leader db db queue web"


@dataclass(frozen=True)
class Kind:
    action: Action
    commands: list[str]
    needs: list[str]
    sets: list[str]
    follows: str
    weight: float
    share: float
    overlap: Overlap
    choices: dict[str, list[str]]

    def possible(self, flags: frozenset[str]) -> bool:
        return all((flag.lstrip("!") in flags) != flag.startswith("!") for flag in self.needs)

    def apply(self, flags: frozenset[str]) -> frozenset[str]:
        added = {flag for flag in self.sets if not flag.startswith("!")}
        return (flags | added) - {flag[1:] for flag in self.sets if flag.startswith("!")}


KINDS: dict[str, Kind] = {}


def step(commands: str = "", *, needs: str = "", sets: str = "", follows: str = "", weight: float = 1, share: float = 0.3,
         overlap: Overlap = "first", **choices: str) -> Callable[[Action], Action]:
    """Registers `async def name(world, **arguments)` as a step.

    commands  the Orlop commands that it covers, separated by commas
    needs     the flags that must be set before it, or unset with "!". The app's features are the initial flags
    sets      the flags that it sets, or unsets with "!"
    follows   a flag. Every seed favours it right after a step that sets this flag
    share     the share of seeds that use it
    weight    how often those seeds choose it
    choices   the values of each argument. A value that names a feature is chosen only if the app has it
    """
    def register(action: Action) -> Action:
        KINDS[action.__name__.replace("_", "-")] = Kind(action, commands.split(", ") if commands else [], needs.split(), sets.split(), follows,
                                                        weight, share, overlap, {name: text.split() for name, text in choices.items()})
        return action
    return register
