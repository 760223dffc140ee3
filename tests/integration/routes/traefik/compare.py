"""Arguments: `compose` prints the Compose file for the cases, and `check` sends their requests to both proxies.
`handshake HOST...` fails unless Orlop has a certificate for each host."""
import http.client
import json
import os
import pathlib
import random
import socket
import ssl
import sys
import urllib.parse

import namespace  # from tests/lib; start this file through its shell script

namespace.require()

HERE = pathlib.Path(__file__).resolve().parent
TRAEFIK, ORLOP = {"http": 8080, "https": 8443}, {"http": 80, "https": 443}
FRAMING = {"date", "content-length", "connection", "transfer-encoding", "vary"}
TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
TLS.check_hostname, TLS.verify_mode = False, ssl.CERT_NONE


def random_regex(rng, depth):
    def piece():
        if rng.random() < 0.1:
            return rng.choice(["^", "$", r"\b", r"\B", "(?i)"])
        if depth and rng.random() < 0.35:
            atom = rng.choice(["(", "(?:", "(?:", "(?i:"]) + random_regex(rng, depth - 1) + ")"
        else:
            atom = rng.choice(["a", "a", "b", "A", "-", ".", r"\d", r"\W", "[a-b]", "[^a]", r"[\d-]", "[[:upper:]]"])
        return atom + rng.choice(["", "", "", "", "*", "+", "?", "*?", "+?", "??", "{2}", "{0,2}", "{1,2}?", "{2,}"])

    return "|".join("".join(piece() for _ in range(rng.randint(1, 3))) for _ in range(rng.choice([1, 1, 2])))


def regex_case(name):
    """Rewrites by random expressions, which compare Orlop's matcher with Go's. The name is the seed."""
    rng, lines = random.Random(name), []
    for router in (f"{name}-{i}" for i in range(30)):
        lines += [f"routers.{router}.rule=Host(`{router}.test`)", f"routers.{router}.entrypoints=web",
                  f"routers.{router}.middlewares={router}",
                  f"middlewares.{router}.replacepathregex.regex=({random_regex(rng, 1)})({random_regex(rng, 1)})",
                  f"middlewares.{router}.replacepathregex.replacement=/=$1~$2="]
        lines += [f"200 GET http://{router}.test/" + "".join(rng.choices("aabbAB1-", k=length)) for length in (0, 3, 6, 9, 12)]
    return lines


def read_cases():
    cases = {f"regex{i}": regex_case(f"regex{i}") for i in range(int(os.environ.get("ORLOP_TEST_REGEX_SETS", 1)))}
    for line in (HERE / "cases").read_text().splitlines():
        if line.startswith("["):
            name = line.strip("[]")
            cases[name] = []
        elif line and not line.startswith("#"):
            cases[name].append(line.replace("NAME", name))
    return cases


def service_of(name, lines):
    router = f"traefik.http.routers.{name}."
    labels, used = {"traefik.enable": "true", router + "rule": f"Host(`{name}.test`)"}, {}
    service = {"image": "nginx", "command": ["nginx", "-g", "daemon off; master_process off;"], "stop_signal": "SIGKILL", "labels": labels,
               "configs": ["backend.pem", {"source": "conf", "target": "/etc/nginx/conf.d/default.conf"}]}
    for line in lines:
        key, _, value = line.replace("$", "$$").partition("=")
        if line.startswith("compose "):
            service.update(json.loads(line.removeprefix("compose ")))
        elif line.startswith("use "):
            key = key.removeprefix("use ")
            middleware = f"{name}-{key.split('.')[0]}"
            labels[f"traefik.http.middlewares.{middleware}.{key}"] = used[middleware] = value
            labels[router + "middlewares"] = ",".join(used)
        elif not line[0].isdigit():
            labels[key if key.startswith("traefik.") else "traefik.http." + key if "." in key else router + key] = value
    return service


def observe(ports, method, url, headers):
    """Returns the status, and a set of what the client and the backend saw."""
    parts = urllib.parse.urlsplit(url)
    connection = http.client.HTTPConnection(parts.hostname)
    connection.sock = socket.create_connection(("127.0.0.1", ports[parts.scheme]), 120)
    try:
        if parts.scheme == "https":
            connection.sock = TLS.wrap_socket(connection.sock, server_hostname=parts.hostname)
    except ssl.SSLError:
        return 0, set()
    connection.request(method, url.split(parts.netloc, 1)[1], headers={"Host": parts.netloc, **headers})
    response = connection.getresponse()
    served = response.status == 200
    seen = set(response.read().decode().splitlines()) if served else set()
    for name, value in ((name.lower(), value) for name, value in response.getheaders()):
        if name == "set-cookie":  # its value identifies the replica
            seen |= {"cookie " + part.lower() for part in [value.split("=")[0], *value.split("; ")[1:]]}
        elif name in ("location", "www-authenticate") or name.startswith("access-control-") or (served and name not in FRAMING):
            seen.add(f"{name}: {value}")
    connection.close()
    return response.status, seen


def check(name, line):
    request, *headers = line.split(" | ")
    statuses, method, url = request.split()
    expected = [int(status) for status in statuses.split("/")]
    url = f"http://{name}.test{url}" if url.startswith("/") else url
    headers = dict(header.split(": ") for header in headers)
    (their_status, theirs), (our_status, ours) = (observe(ports, method, url, headers) for ports in (TRAEFIK, ORLOP))
    if (their_status, our_status) == (expected[0], expected[-1]) and (len(expected) == 2 or theirs == ours):
        return True
    print(f"[{name}] {line}\n  Traefik: {their_status} {sorted(theirs - ours)}\n  Orlop:   {our_status} {sorted(ours - theirs)}")
    return False


def main():
    cases = read_cases()
    if sys.argv[1] == "compose":
        configs = {"conf": {"file": str(HERE / "backend.conf")}, "backend.pem": {"file": "backend.pem"}}
        print(json.dumps({"name": "labels", "services": {name: service_of(name, cases[name]) for name in cases}, "configs": configs}, indent=1))
        return 0
    if sys.argv[1] == "handshake":
        for host in sys.argv[2:]:
            TLS.wrap_socket(socket.create_connection(("127.0.0.1", ORLOP["https"])), server_hostname=host).close()
        return 0
    requests = [(name, line) for name in cases for line in cases[name] if line[0].isdigit()]
    intended = [name for name, line in requests if "/" in line.split()[0]]
    failed = sum(not check(*request) for request in requests)
    print(f"{len(cases)} label sets, {len(requests)} requests: {len(intended)} intended differences in {len(set(intended))} sets, {failed} others")
    return 1 if failed else 0


sys.exit(main())
