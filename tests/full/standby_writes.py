#!/usr/bin/python3
"""The acknowledged writes of standby_databases.sh.

record ADDRESS          append each received line "DATABASE NODE SESSION NUMBER UNIX_MS" to DATABASE.acks
check ACKS ROWS EVENTS  compare them with a database's rows "SESSION NUMBER" and its failover events
"""
import re
import socketserver
import sys
from collections import namedtuple
from datetime import datetime
from pathlib import Path

Write = namedtuple("Write", "ms node session number")


class Recorder(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            if line.endswith(b"\n"):  # a killed writer can leave half a line
                with open(line.split()[0] + b".acks", "ab") as acks:
                    acks.write(line)


def record(address):
    socketserver.ThreadingTCPServer((address, 7000), Recorder).serve_forever()


def lines(path):
    return [line.split() for line in Path(path).read_text().split("\n")[:-1]]


def unix_ms(text):
    return datetime.fromisoformat(text).timestamp() * 1000


def check_single_writer(writes):
    ended = set()
    for previous, write in zip(writes, writes[1:]):
        if write.session != previous.session:
            ended.add(previous.session)
        if write.session in ended:
            sys.exit(f"two copies acknowledged writes at the same time: {previous} and {write}")


def reported_intervals(events, writes):
    for node, start, end in re.findall(r"from (\w+) to \w+: writes from (\S+) to (\S+) may be lost", events):
        yield node, unix_ms(start), unix_ms(end)
    # If the copy's age is unknown, the loss ends with the standby's first write. The start is rounded down to a second.
    for node, standby, start in re.findall(r"from (\w+) to (\w+): writes since (\S+) may be lost", events):
        start_ms = unix_ms(start)
        yield node, start_ms, next(w.ms for w in writes if w.node == standby and w.ms > start_ms + 1000)


def check(acks, rows, events):
    writes = sorted(Write(int(ms), node, session, number) for _, node, session, number, ms in lines(acks))
    stored = set(map(tuple, lines(rows)))
    intervals = set(reported_intervals(Path(events).read_text(), writes))
    check_single_writer(writes)
    lost = [w for w in writes if (w.session, w.number) not in stored]
    if len(lost) == len(writes):
        sys.exit("the database has no acknowledged write")
    unreported = [w for w in lost if not any(node == w.node and start <= w.ms <= end for node, start, end in intervals)]
    if unreported:
        sys.exit(f"{len(unreported)} writes were lost outside {intervals}: {unreported[0]} to {unreported[-1]}")
    print(f"{len(writes)} writes, {len(lost)} lost within {len(intervals)} reported intervals")


{"record": record, "check": check}[sys.argv[1]](*sys.argv[2:])
