#!/usr/bin/python3
"""metrics.py BOARD URL: each query of a Grafana board has data at the Prometheus of URL. Prints those that have none."""
import json
import re
import sys
import urllib.parse
import urllib.request

import namespace  # from tests/lib; start this file through its shell script

namespace.require()

board = json.load(open(sys.argv[1]))
queries = [target["expr"] for panel in board["panels"] for target in panel.get("targets", ())]
assert queries
for variable in board["templating"]["list"]:
    if variable["type"] == "query":
        queries.append('%s{%s!=""}' % re.fullmatch(r"label_values\((\w+), (\w+)\)", variable["query"]).groups())
        queries = [query.replace("$" + variable["name"], variable["allValue"]) for query in queries]
ask = urllib.request.build_opener(urllib.request.ProxyHandler({})).open
empty = [
    query
    for query in queries
    if not json.load(ask(sys.argv[2] + "/api/v1/query?query=" + urllib.parse.quote(query.replace("$__rate_interval", "1h"))))["data"]["result"]
]
sys.exit("\n".join(empty) or 0)
