"""Every command of the real program is a step, or is listed in commands.py."""
import os
import re
import subprocess
import unittest
from pathlib import Path

from commands import NOT_STEPS, READ_ONLY
from steps import KINDS

BUILD = Path(os.environ.get("ORLOP_BUILD", Path(__file__).resolve().parents[2] / "build/quick"))


def orlop(*words):
    return subprocess.run([BUILD / "cli/orlop", *words], capture_output=True, text=True, check=True).stdout


def subcommands(*words):
    return [line.split("\t")[0] for line in orlop("completion", "words", *words, "").splitlines() if not line.startswith(":")]


def command_table():
    for name in subcommands():
        if name != "compose" and re.match(r"usage: orlop \S+ (\[OPTIONS\] )?(VERB|COMMAND) (\[OPTIONS\]|\.\.\.)", orlop(name, "--help")):
            yield from (f"{name} {subcommand}" for subcommand in subcommands(name))
        else:
            yield name


class Commands(unittest.TestCase):
    def test_each_command_is_in_exactly_one_list(self):
        steps = {command for kind in KINDS.values() for command in kind.commands}
        listed = [name.strip() for text in (READ_ONLY, *NOT_STEPS) for name in text.split(",")]
        self.assertCountEqual(command_table(), [*steps, *listed], "add a step, or update tests/random/commands.py")
