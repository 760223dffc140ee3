#!/usr/bin/python3
"""compare.py record|check CLIENT [REGEX]: builds the cases with CLIENT, in the current directory. See README.md."""
import difflib
import functools
import gzip
import http.server
import io
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tarfile
import threading
from pathlib import Path

import image

HERE = Path(__file__).resolve().parent
CONTEXT = Path("context")
FAILS = ["fails"]
LOOPBACK, OUTSIDE = "127.0.0.1", "192.0.2.1"  # both are in the test's network namespace
SHORT_FORM_EVERY = 4  # all cases take up to twenty minutes beside other tests


def read_sections(name):
    """{name: (the rest of the heading, the text)}"""
    parts = re.split(r"^=== (\S+)(.*)\n", (HERE / name).read_text(), flags=re.MULTILINE)
    return {parts[i]: (parts[i + 1], parts[i + 2]) for i in range(1, len(parts), 3)}


def make_archive():
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w", format=tarfile.USTAR_FORMAT) as archive:
        for name, kind, mode in [("top", tarfile.DIRTYPE, 0o750), ("top/file", tarfile.REGTYPE, 0o4755)]:
            member = tarfile.TarInfo(name)
            member.type, member.mode, member.uid, member.gid = kind, mode, 11, 12
            archive.addfile(member)
    return data.getvalue()


def make_context():
    names = ["a.txt", "with space.txt", "setuid", "ignored", "dir/b.txt", "dir/.hidden", "dir/[id].ts", "dir/sub/c.txt", "dir/sub/d.md"]
    files = {name: name.encode() + b"\n" for name in names}
    files |= {".dockerignore": b"ignored\n", "files.tar": make_archive(), "files.tgz": gzip.compress(make_archive(), 0, mtime=1),
              "single.gz": gzip.compress(b"text", 0, mtime=1)}
    for name, data in files.items():
        (CONTEXT / name).parent.mkdir(parents=True, exist_ok=True)
        (CONTEXT / name).write_bytes(data)
    (CONTEXT / "empty").mkdir(0o750)
    for name, target in [("link", "a.txt"), ("dirlink", "dir/sub"), ("dangling", "/absent")]:
        (CONTEXT / name).symlink_to(target)
    for path in CONTEXT.rglob("*"):  # a checkout belongs to a user
        os.lchown(path, 21, 22)
    (CONTEXT / "setuid").chmod(0o4755)


def make_tools():
    """BusyBox has no setcap, so cases mount the host's with its libraries."""
    setcap = "/sbin/setcap"
    Path("tools").mkdir()
    for path in [setcap, *re.findall(r"/\S+", subprocess.check_output(["ldd", setcap], text=True))]:
        shutil.copy(path, "tools/loader" if "/ld-" in path else "tools")


class QuietHandler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


class Builder:
    def __init__(self, client):
        self.client = client
        self.context = os.environ.get("BUILD_CONTEXT")  # of a deploy token, which builds without root
        self.builder = [client, "--context", self.context] if self.context else [client]
        self.bases = {"scratch": {}, "busybox": self.describe("busybox")}

    def describe(self, name):
        if self.context:
            name = json.loads(subprocess.check_output([*self.builder, "image", "inspect", name]))["digest"]
        subprocess.run([self.client, "image", "save", "-o", "saved.tar", name], check=True, capture_output=True)
        return image.describe("saved.tar")

    def build(self, name, options, text):
        """Returns the description of the result, and the builder's output."""
        moves_server = self.context and "ADD" in text and "--network host" in options
        if moves_server:  # such a build cannot have the host's network
            options, text = options.replace("--network host", "--network default"), text.replace(LOOPBACK, OUTSIDE)
        Path("Dockerfile").write_text(text)
        network = [] if "--network" in options else ["--network", "none"]
        done = subprocess.run([*self.builder, "build", "-t", name, "-f", "../Dockerfile", *network, *shlex.split(options), "."], cwd=CONTEXT,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        if moves_server:
            done.stdout = done.stdout.replace(OUTSIDE, LOOPBACK)
        if done.returncode:
            return FAILS if done.returncode == 1 else [f"exit code {done.returncode}"], done.stdout
        result = self.describe(name)
        lines = image.changes(result, self.bases)
        if name.startswith("parent"):
            self.bases[name] = result
        return lines, done.stdout


def record(builder, cases):
    results = {name: text for name, (_, text) in read_sections("buildkit.txt").items()}
    for name, (options, text) in cases.items():
        lines, output = builder.build(name, options, text.split("--- equivalent\n")[-1])
        results[name] = "\n".join(lines) + "\n"
        if lines == FAILS:
            print(f"{name}: {output.splitlines()[-1]}", flush=True)
    (HERE / "buildkit.txt").write_text("".join(f"=== {name}\n{results[name]}" for name in read_sections("cases.txt")))


def describe_failure(output):
    """The line of an error from Buildah, and Orlop's hint. Buildah's own words depend on its version."""
    errors = re.findall(r"Dockerfile:(\d+): .*?(; [^;\n]*)?$", output, flags=re.MULTILINE)
    return [f"fails in line {line}{hint}" for line, hint in errors] or FAILS


def check(builder, cases):
    version = re.search(r"\d+\.\d+", subprocess.check_output(["buildah", "--version"], text=True))[0]
    recorded, listed = read_sections("buildkit.txt"), read_sections("differences.txt")
    if builder.context:
        listed |= read_sections("differences-unprivileged.txt")
    counts = {"same": 0, "refused": 0, "listed": 0, "wrong": 0}
    for name, (options, text) in cases.items():
        lines, output = builder.build(name, options, text.split("--- equivalent\n")[0])
        found = [line for line in difflib.ndiff(recorded[name][1].splitlines(), lines) if line[0] in "+-"]
        refusal = re.search(r"Dockerfile:\d+:\d+:.*", output) if found and lines == FAILS else None
        if found and lines == FAILS:
            found = [refusal[0]] if refusal else describe_failure(output)
        versions, entry = listed.get(name, ("", ""))
        expected = [line for line in entry.splitlines() if not line.startswith("#")] if not versions or version in versions.split() else []
        counts["wrong" if found != expected else "refused" if refusal else "listed" if found else "same"] += 1
        if found != expected:
            print(f"=== {name}", *(found or ["no longer differs"]), *(output.strip().splitlines()[-6:] if lines == FAILS and not refusal else []),
                  sep="\n", flush=True)
    print(f"Buildah {version}:", ", ".join(f"{count} {kind}" for kind, count in counts.items()))
    changed = [str(path) for path in CONTEXT.rglob("*") if path.lstat().st_uid != 21]
    return f"a build has changed the context: {changed}" if changed else counts["wrong"] > 0


def main(mode, client, pattern=""):
    os.umask(0o022)
    make_context()
    make_tools()
    server = http.server.ThreadingHTTPServer(("", 8000), functools.partial(QuietHandler, directory=CONTEXT))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    cases = read_sections("cases.txt")
    if not any(re.search(pattern, name) for name in cases):
        return f"no case matches {pattern}"
    every = 1 if pattern or mode == "record" or os.environ.get("ORLOP_FULL") else SHORT_FORM_EVERY
    selected = {name: case for i, (name, case) in enumerate(cases.items())
                if name.startswith("parent") or (re.search(pattern, name) and i % every == 0)}
    return {"record": record, "check": check}[mode](Builder(client), selected)


sys.exit(main(*sys.argv[1:]))
