"""compare.py record|check RECORDING [SECTION...]: runs cases.txt against DOCKER_HOST.

`record` stores the results of a real dockerd. `check` fails on any difference from them that differences.txt does not
explain, on explanations that are no longer needed, and on library methods without a case.
"""
import json
import re
import sys
from pathlib import Path

import clients

import namespace  # from tests/lib; start this file through its shell script

namespace.require()

HERE = Path(__file__).parent


def sections(name):
    """Returns {title: lines} of a file with `## title` headings."""
    found = {}
    for line in (HERE / name).read_text().splitlines():
        if line.startswith("## "):
            lines = found[line[3:]] = []
        elif line and not line.startswith("#"):
            lines.append(line)
    return found


def run(cases, wanted):
    for title in wanted:
        assert len(set(cases[title])) == len(cases[title]), f"duplicate case in {title}"
        clients.reset()
        for case in cases[title]:
            yield title, case, clients.run(case)


def differences(case, docker, orlop):
    """In the notation of differences.txt. Orlop may return additional fields."""
    if isinstance(docker, list) and isinstance(orlop, list):
        paths = {field.split("=")[0] for field in orlop}
        return [f"{case} lacks {field}" for field in docker if field not in orlop and field not in paths]
    return [] if docker == orlop else [f"{case} ==> {'a response' if isinstance(orlop, list) else orlop}".rstrip()]


def explanations():
    """Returns {entry: pattern}."""
    found = {}
    for line in sum(sections("differences.txt").values(), []):
        if line.startswith("field "):
            found.update({name: rf".* lacks .*\.{re.escape(name)}([.=].*)?" for name in line.split()[1:]})
        else:
            found[line] = re.escape(line).replace("…", ".*")
    return found


def check(cases, wanted, recording):
    known, used, counts = explanations(), set(), {"equal": 0, "explained": 0, "unexplained": 0}
    for title, case, orlop in run(cases, wanted):
        docker = recording.get(title, {}).get(case, "(not recorded)")
        found = {d: [entry for entry in known if re.fullmatch(known[entry], d)] for d in differences(case, docker, orlop)}
        used.update(*found.values())
        new = [d for d in found if not found[d]]
        counts["unexplained" if new else "explained" if found else "equal"] += 1
        if new and " lacks " in new[0]:
            print(f"{case}\n    lacks:", *(d.split()[-1] for d in new), flush=True)
        elif new:
            print(f"{new[0]}\n    Docker: {str(docker)[:300]}\n    stderr: {clients.last_error[:200]!r}", flush=True)
    faults = [f"no case calls {m}" for m in clients.methods() if not any(m + "(" in c for c in sum(cases.values(), []))]
    if wanted == list(cases):
        faults += [f"no longer different: {entry}" for entry in known if entry not in used]
    print(*faults, f"{sum(counts.values())} cases: {counts}", sep="\n")
    return bool(counts["unexplained"] or faults)


def record(cases, wanted, path):
    old = json.loads(path.read_text()) if path.exists() else {}
    results = {title: {} if title in wanted else old.get(title, {}) for title in cases}
    for title, case, result in run(cases, wanted):
        results[title][case] = result
    # One line per case keeps the file's diffs readable.
    lines = {t: ",\n".join(f"  {json.dumps(c)}: {json.dumps(r)}" for c, r in results[t].items()) for t in results}
    path.write_text("{" + ",\n".join(f"{json.dumps(t)}: {{\n{lines[t]}\n}}" for t in lines) + "}\n")


def main(mode, recording, *titles):
    cases, path = sections("cases.txt"), Path(recording)
    wanted = list(titles or cases)
    return record(cases, wanted, path) if mode == "record" else check(cases, wanted, json.loads(path.read_text()))


sys.exit(main(*sys.argv[1:]))
