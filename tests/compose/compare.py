"""Compares what the cases do on Orlop with what they did on Docker. See README.md."""

import argparse
import hashlib
import json
import os
import re
import sys
from fnmatch import fnmatchcase
from pathlib import Path

import yaml

from engine import Engine, Run

import namespace  # from tests/lib; start this file through its shell script

namespace.require()

HERE = Path(__file__).parent
PAGE = HERE / "../../deploy/manual/reference/differences.md"
TOP_LEVEL = ("name", "include", "services", "networks", "volumes", "secrets", "configs")
ABSENT = "(absent)"


def load(path):
    return yaml.load(path.read_text(), yaml.CSafeLoader) if path.exists() else {}


def load_cases():
    for path in sorted(HERE.glob("cases/*.yaml")):
        for name, template in load(path).items():
            for value in template.pop("each", [None]):
                text = json.dumps(template).replace("VALUE", str(value))
                case = json.loads(text)
                compose = case["compose"] = {key: case[key] for key in TOP_LEVEL if key in case}
                compose["services"] = {"main": case.get("main", {}), **case.get("services", {})}
                for service in compose["services"].values():
                    if not service.keys() & {"build", "extends"}:
                        service.setdefault("image", "probe")
                case.update(group=path.name, digest=hashlib.sha256(text.encode()).hexdigest()[:8])
                yield name if value is None else f"{name}={value}", case


# A recording has only the facts that differ from those of the case `default`, if the probe ran.


def record(cases, results):
    groups = {case["group"]: load(HERE / "recorded" / case["group"]) for case in cases.values()}
    for name, facts, log in results:
        if facts["up"] == "fails":
            print(f"{name}: up fails:", *(line for line in log.splitlines() if not line.startswith(" ")), sep="\n    ", flush=True)
        probed = name != "default" and "arguments" in facts
        if probed:
            base = groups[cases["default"]["group"]]["default"]["facts"]
            facts = {key: facts.get(key) for key in base | facts if base.get(key) != facts.get(key)}
        groups[cases[name]["group"]][name] = {"case": cases[name]["digest"], "changes" if probed else "facts": facts}
        kept = {key: value for key, value in groups[cases[name]["group"]].items() if key in cases}
        (HERE / "recorded" / cases[name]["group"]).write_text(yaml.dump(kept, Dumper=yaml.CSafeDumper, width=200))


def recorded_facts(recordings, name):
    entry = recordings[name]
    facts = entry.get("facts") or recordings["default"]["facts"] | entry["changes"]
    return {key: value for key, value in facts.items() if value is not None}


def explains(rule, name, fact, docker, orlop):
    """A rule is CASE | FACT | DOCKER | ORLOP, each a regular expression."""
    return all(re.fullmatch(pattern, text) for pattern, text in zip(rule.split(" | "), (name, fact, docker, orlop), strict=True))


def compare(cases, results, differences):
    recordings = {name: entry for path in HERE.glob("recorded/*.yaml") for name, entry in load(path).items()}
    rules = [rule for difference in differences for rule in difference["rules"]]
    unused, count = set(rules), 0
    for name, ours, log in results:
        count += 1
        if recordings.get(name, {}).get("case") != cases[name]["digest"]:
            yield f"{name}: the case is new or changed; record it"
            continue
        theirs, wrong = recorded_facts(recordings, name), []
        for fact in sorted(ours | theirs) if ours["up"] == theirs["up"] else ["up"]:
            docker, orlop = theirs.get(fact, ABSENT), ours.get(fact, ABSENT)
            if docker != orlop:
                matching = {rule for rule in rules if explains(rule, name, fact, docker, orlop)}
                unused -= matching
                wrong += [] if matching else [f"{name} | {fact} | {docker} | {orlop}"]
        if wrong:
            yield "\n".join(wrong + [f"    {line}" for line in log.splitlines()[:12]])
    print(f"{count} of {len(cases)} cases ran")
    if count == len(cases):
        yield from (f"differences.yaml: no longer observed: {rule}" for rule in sorted(unused))


def uses(node, path, value):
    if isinstance(node, list) and (path or value):
        return any(uses(item, path, value) for item in node)
    if not path:
        return not value or fnmatchcase(str(node), value.replace("NAME", "*"))
    return isinstance(node, dict) and any(uses(child, path[1:], value) for key, child in node.items() if path[0] in ("*", key))


def check_coverage(cases, supported, exceptions):
    def has_case(key):
        path, _, value = key.partition("=")
        return any(uses(case["compose"], path.split("."), value) for case in cases.values())

    missing = [key for key in supported if not has_case(key)]
    print(f"{len(supported) - len(missing)} of {len(supported)} supported keys and values have a case")
    excepted = {key: rf"(services\.\*\.)?{re.escape(key)}([.=].*)?" for entry in exceptions for key in entry["keys"]}
    yield from (f"{key} has no case" for key in missing if not any(re.fullmatch(p, key) for p in excepted.values()))
    yield from (f"differences.yaml: {key} needs no exception" for key, p in excepted.items() if not any(re.fullmatch(p, k) for k in missing))


def check_page(listed):
    text = PAGE.read_text()
    rows = ["", "## Differences", "", "| subject | Docker | Orlop | reason |", "|---|---|---|---|"]
    rows += ["| {subject} | {docker} | {orlop} | {reason} |".format(**entry) for entry in listed["differences"]]
    rows += ["", "## Not compared", "", "| keys | reason |", "|---|---|"]
    rows += [f"| {', '.join(f'`{key}`' for key in entry['keys'])} | {entry['reason']} |" for entry in listed["not compared"]]
    wanted = text[: text.index("-->\n") + 4] + "\n".join(rows) + "\n"
    if os.environ.get("ORLOP_UPDATE_MANUAL"):
        PAGE.write_text(wanted)
    elif text != wanted:
        yield f"{PAGE.name} is out of date; run with ORLOP_UPDATE_MANUAL=1"


def run_cases(cases, options):
    engine = Engine("docker" if options.record else "orlop", options)
    for number, name in enumerate(sorted(cases, key=lambda name: name != "default")):
        if any(fnmatchcase(name, pattern) or pattern == cases[name]["group"] for pattern in options.patterns):
            run = Run(engine, cases[name], number)
            facts = run.facts()
            if facts is None:
                print(f"SKIP: {name} needs {cases[name]['needs']}")
            else:
                yield name, facts, run.log


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--work", type=Path, required=True)
    for option in "--busybox", "--socket", "--daemon":
        parser.add_argument(option, required=True)
    parser.add_argument("--record", action="store_true")
    parser.add_argument("patterns", nargs="*", default=["*"])
    options = parser.parse_args()
    os.umask(0o022)
    cases, listed, status = dict(load_cases()), load(HERE / "differences.yaml"), 0
    if options.record:
        return record(cases, run_cases(cases, options))
    for problems in (check_page(listed), check_coverage(cases, (options.work / "supported").read_text().split(), listed["not compared"]),
                     compare(cases, run_cases(cases, options), listed["differences"])):
        for problem in problems:
            print(problem, flush=True)
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
