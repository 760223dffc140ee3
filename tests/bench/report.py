# SPDX-License-Identifier: Apache-2.0
"""Turns `figures`, `causes` and results.tsv into the tables of the benchmark pages."""
import csv
import re
from collections import Counter, namedtuple
from pathlib import Path

HERE = Path(__file__).resolve().parent
# A line of results.tsv. `older` is the release that the value is relative to, if any.
Result = namedtuple("Result", "command name value unit aim verdict older machine")
# `marker` and `label` are those of `figures`. `ratio` is the result that relates `result` to a reference, or `result` itself.
Row = namedtuple("Row", "marker label result ratio")
REFERENCES = {"-to-older": "{older}'s", "-to-floor": "the floor's", "-to-rsync": "rsync's"}
MAIN, BESIDE_OLDER = "*", "<"


def read_figures():
    """{command: {result name: (marker, label)}}"""
    commands = {}
    for line in (HERE / "figures").read_text().splitlines():
        if entry := re.fullmatch(r" +([*<]?)(\S+) +(.*)", line):
            commands[next(reversed(commands))][entry[2]] = entry[1], entry[3]
        elif not line.startswith("#"):
            commands[line] = {}
    return commands


def read_causes():
    """[(heading, result names, text)]"""
    paragraphs = (HERE / "causes").read_text().strip().split("\n\n")[1:]
    return [(heading, names.split(), text) for heading, names, text in (each.split("\n", 2) for each in paragraphs)]


def read_results():
    with open(HERE / "results.tsv", newline="") as file:
        return [Result(**line) for line in csv.DictReader(file, delimiter="\t")]


def write_results(results):
    (HERE / "results.tsv").write_text("".join("\t".join(line) + "\n" for line in (Result._fields, *results)))


def rows_of(labels, results):
    """The rows of one command: each labelled result, and any other that misses its aim."""
    by_name = {result.name: result for result in results}
    ratios = {name: by_name[name + suffix] for name in by_name for suffix in REFERENCES
              if name + suffix in by_name and name + suffix not in labels}
    for name in labels | by_name:
        if name not in by_name or by_name[name] in ratios.values():
            continue
        row = Row(*labels.get(name, ("", f"`{name}`")), by_name[name], ratios.get(name, by_name[name]))
        if name in labels or is_missed(row):
            yield row


def is_missed(row):
    return row.ratio.verdict == "missed"


def table(head, lines):
    return "\n".join(f"| {' | '.join(cells)} |" for cells in (head, ["---"] * len(head), *lines))


class Report:
    def __init__(self, results):
        self.figures, self.causes = read_figures(), read_causes()
        self.rows = [row for command, labels in self.figures.items()
                     for row in rows_of(labels, [result for result in results if result.command == command])]
        self.machine = Counter(result.machine for result in results).most_common(1)[0][0]
        self.cause_of = {name: heading for heading, names, _ in self.causes for name in names}

    def errors(self):
        measured = {(row.result.command, row.result.name) for row in self.rows}
        for command, labels in self.figures.items():
            yield from (f"{name} has no result: run tests/bench/all '{command}'" for name in labels if (command, name) not in measured)
        missed = {row.result.name for row in self.rows if is_missed(row)}
        yield from (f"{name} misses its aim: add it to tests/bench/causes" for name in sorted(missed - set(self.cause_of)))
        yield from (f"{name} misses no aim: remove it from tests/bench/causes" for name in sorted(set(self.cause_of) - missed))

    def aim(self, row):
        anchor = re.sub(r"[^\w\- ]", "", self.cause_of.get(row.result.name, "").lower()).replace(" ", "-")
        return row.ratio.aim + f": [**missed**](missed.md#{anchor})" * is_missed(row)

    def benchmark(self, row):
        return f"`{row.result.command}`" + f" ({row.result.machine})" * (row.result.machine != self.machine)

    def cells(self, row):
        """Measurement and Result, outside the main table"""
        value, unit = row.result.value, row.result.unit
        if row.marker == MAIN:
            what, peer, wording = row.label.split(" | ")
            return f"{what}, beside {peer}", wording.format(value)
        text = value + ("" if unit in ("x", "ratio", "times") else " % of a core" if "core" in unit else " " + unit)
        if row.marker == BESIDE_OLDER:
            text += f" of {row.result.older}'s"
        elif row.ratio is not row.result:
            reference = REFERENCES[row.ratio.name.removeprefix(row.result.name)].format(older=row.ratio.older)
            text += f"; {row.ratio.value} of {reference}" + " time" * unit.endswith("/s")
        return row.label, text

    def plain_table(self, rows):
        return table(("Measurement", "Result", "Aim", "Benchmark"), ((*self.cells(row), self.aim(row), self.benchmark(row)) for row in rows))

    def main_table(self):
        lines = ((*row.label.format(row.result.value).split(" | "), self.aim(row), self.benchmark(row))
                 for row in self.rows if row.marker == MAIN)
        return table(("Measurement", "Beside", "Orlop", "Aim", "Benchmark"), lines)

    def missed_sections(self):
        missed = [row for row in self.rows if is_missed(row)]
        unexplained = "Not analysed", [row.result.name for row in missed if row.result.name not in self.cause_of], "The cause is unknown."
        for heading, names, text in (*self.causes, unexplained):
            lines = [(*self.cells(row), row.ratio.aim, self.benchmark(row)) for row in missed if row.result.name in names]
            if lines:
                yield f"## {heading}\n\n{table(('Measurement', 'Result', 'Aim', 'Benchmark'), lines)}\n\n{text}"

    def blocks(self):
        """{name: text}, for the places that the pages mark with <!-- generated: NAME -->"""
        older = [row for row in self.rows if row.ratio.older]
        return {
            "main": f"Measured on {self.machine}.\n\n{self.main_table()}",
            "count": f"Of all {sum(bool(row.ratio.aim) for row in self.rows)} aims, {sum(map(is_missed, self.rows))} are missed.",
            "missed": "\n\n".join(self.missed_sections()),
            "instructions": self.plain_table(row for row in older if row.result.command == "instructions"),
            "older": self.plain_table(row for row in older if row.result.command != "instructions"),
            "details": self.plain_table(row for row in self.rows if row.marker != MAIN and not row.ratio.older),
        }
