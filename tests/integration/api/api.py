"""Of api.sh: api.py BUSYBOX.TAR [CHECK...], on a node that has just started."""
import contextlib
import http.client
import io
import json
import os
import pathlib
import pty
import re
import signal
import socket
import ssl
import subprocess
import sys
import tarfile
import threading
import time

import jsonschema
from api_client import PATIENCE_S, Api, Overview, WebSocket

import namespace  # from tests/lib; start this file through its shell script

namespace.require()

BOX = """services:
  box:
    image: busybox
    command: [sh, -c, "printf '<b>hello</b> \\\\377\\\\n'; exec sleep inf"]
    stop_signal: SIGKILL
    environment: {PASSWORD: canary}
"""


def orlop(*words, text=None):
    done = subprocess.run(["orlop", *words], input=text, text=True, capture_output=True)
    assert done.returncode == 0, (words, done.stderr)
    return done.stdout.strip()


def same(what, wanted, got):
    assert wanted == got, f"{what}: expected {wanted!r}, got {got!r}"


def refused(what, status, words, answer):
    assert answer[0] == status and words in answer[1]["error"]["message"], f"{what}: expected {status} {words!r}, got {answer!r}"


def soon(what, condition):
    deadline = time.monotonic() + PATIENCE_S
    while True:
        try:
            if condition():
                return
        except (OSError, ValueError):
            pass
        assert time.monotonic() < deadline, what
        time.sleep(0.1)


def with_token(*options):
    return Api(url, orlop("token", "create", "--api", *options))


def scale(api, app, n):
    return api.ask("app-scale", {"app": app, "services": [{"service": "box", "replicas": n}]})


def apps(api):
    return [app["name"] for app in api("app-list")["apps"]]


def scheduler():
    return int(subprocess.check_output(["bash", "-c", "holder scheduler"]))


# All ports that it may take are somebody else's; then only the usual one.
squatters = [socket.create_server(("127.0.0.1", port)) for port in range(738, 699, -1)]
told = subprocess.run(["orlop", "dashboard"], text=True, capture_output=True)
assert told.returncode == 1 and "ports 700 to 738 on 127.0.0.1 are in use" in told.stderr, told
while len(squatters) > 1:
    squatters.pop().close()
told = subprocess.run(["orlop", "dashboard"], text=True, capture_output=True, check=True)
url, link = told.stdout.strip().split("/#login=")
same("the next port that only root can have", "http://127.0.0.1:737", url)
assert "taken" not in told.stderr, told
squatters.pop().close()
nobody, admin, viewer = Api(url), with_token("--role", "admin"), with_token()
with open(sys.argv[1], "rb") as archive:
    assert admin("image-import?name=busybox", archive.read())["digest"].startswith("sha256:")
orlop("tenant", "create", "acme", "--isolation", "any", "--requests", "0")
acme = with_token("--tenant", "acme", "--role", "admin")
orlop("-p", "ours", "-f", "-", "up", "--wait", text=BOX)
orlop("--tenant", "acme", "-p", "theirs", "-f", "-", "up", "--wait", text=BOX.replace("<b>", r"\e[2J"))


def check_login():
    refused("no token", 401, "Authorization", nobody.ask("app-list"))
    refused("a link as a token", 401, "invalid token", Api(url, link).ask("app-list"))
    refused("a token as a link", 401, "link", nobody.ask("login", {"link": admin.token}))
    session = Api(url, nobody("login", {"link": link})["token"])
    refused("a link for the second time", 401, "already used", nobody.ask("login", {"link": link}))
    who = session("whoami")
    same("a session", ("admin", "token_session"), (who["role"], who["kind"]))
    assert re.search(who["id"] + " +admin +as session", orlop("token", "ls"))
    session("logout", {})
    refused("after logout", 401, "invalid token", session.ask("app-list"))
    guest = Api(url, nobody("login", {"link": orlop("dashboard", "--tenant", "acme", "--role", "viewer").split("=")[1]})["token"])
    same("a session has its link's rights", (["theirs"], 403), (apps(guest), scale(guest, "theirs", 2)[0]))


def check_methods():
    same("the names of --format json", json.loads(orlop("tenant", "ls", "--format", "json"))[0]["wanted"],
         admin("tenant-list")["tenants"][0]["wanted"])
    same("a query", ["ours-box-1"], [t["name"] for t in admin("task-list?app=ours&services=box&all=true")["tasks"]])
    refused("what is not there", 404, "no such app", admin.ask("app-spec?app=none"))
    refused("a field that is not", 400, "services[0].count: no such field", admin.ask("app-scale", {"services": [{"count": 1}]}))
    refused("a key twice", 400, "duplicate key", admin.ask("app-list", '{"app": "a", "app": "b"}'))
    refused("a change by GET", 405, "accepts only POST", admin.ask("app-remove?app=ours"))
    refused("what nodes ask", 404, "no such endpoint", admin.ask("renew", {}))
    refused("a large body", 413, "too large", admin.ask("app-list", "", Content_Length=str(2 << 20)))
    same("a body in chunks", 200, admin.ask("app-list", iter([b"{", b"}"]))[0])
    spec = admin("app-spec?app=ours")["app"]
    same("a spec is the same when it comes back", False, admin("app-apply", {"app": spec})["changed"])
    saved = admin.send("image-save", {"names": ["busybox"]}).read()
    assert "manifest.json" in tarfile.open(fileobj=io.BytesIO(saved)).getnames()


def check_description():
    document = nobody("openapi.json")
    for schema in document["components"]["schemas"].values():
        jsonschema.Draft202012Validator.check_schema(schema)
    resolver = jsonschema.RefResolver.from_schema(document)
    for reference in set(re.findall(r'"\$ref": "([^"]*)"', json.dumps(document))):
        resolver.resolve(reference)
    ids = [operation["operationId"] for item in document["paths"].values() for operation in item.values()]
    same("operations with one id", len(ids), len(set(ids)))
    schemas = document["components"]["schemas"]
    # One case each: a comment on the field's line, one above it, and a nested message.
    same("a field's description", 'set by the scheduler: "<tenant>@"', schemas["AppListRequest"]["properties"]["app"]["description"])
    assert schemas["TaskInfo"]["properties"]["unknown"]["description"].startswith("Explains why")
    assert "description" in schemas["StateUsage.Part"]["properties"]["type"]
    fields = {f"{name}.{key}": field for name, schema in schemas.items() for key, field in schema["properties"].items()}
    same("fields without a comment in proto/schema", [], [name for name, field in fields.items() if not field.get("description")])
    described = [field["description"] for field in fields.values()]
    same("descriptions that refer to C files", [], [text for text in described if re.search(r"\w\.[ch]\b(?!\.)", text)])
    for name in "app-status?app=ours app-spec?app=ours node-list task-inspect?task=ours-box-1 task-usage image-list network-list whoami".split():
        told = document["paths"]["/api/v1/" + name.split("?")[0]]["get"]["responses"]["200"]["content"]["application/json"]["schema"]
        answer = admin(name)
        jsonschema.Draft202012Validator(told, resolver=resolver).validate(answer)
        assert set(answer) <= set(resolver.resolve(told["$ref"])[1]["properties"]), name


def check_roles():
    same("what each sees", [["ours"], ["ours"], ["theirs"]], [apps(admin), apps(viewer), apps(acme)])
    same("an admin for a tenant", ["theirs"], apps(Api(url, admin.token, Orlop_Tenant="acme")))
    refused("a viewer's change", 403, "has the role viewer", scale(viewer, "ours", 2))
    refused("a viewer's token", 403, "has the role viewer", viewer.ask("token-make", {"role": "admin", "ttl_ms": 1000}))
    refused("a viewer for a tenant", 403, "viewer", scale(Api(url, viewer.token, Orlop_Tenant="acme"), "theirs", 2))
    assert "canary" in json.dumps(admin("task-inspect?task=ours-box-1"))
    assert "canary" not in json.dumps(viewer("task-inspect?task=ours-box-1&without_values=false"))
    refused("a tenant at another's app", 404, "no app", scale(acme, "ours", 2))
    refused("a tenant at the cluster", 403, "administrators", acme.ask("node-list"))
    refused("a tenant as another", 404, "no such tenant", acme.ask("app-list", Orlop_Tenant="other"))
    seen = Overview(acme)
    same("a tenant's overview", (["theirs-box-1"], {}), (seen.running(), seen.rows["node"]))
    same("a viewer's terminal", "EPERM", talk(viewer, "ours-box-1", "true").rest()[2]["error"]["code"])
    same("a tenant's terminal elsewhere", "ENOENT", talk(acme, "ours-box-1", "true").rest()[2]["error"]["code"])
    kept = admin.connect()
    admin("app-list", connection=kept)
    refused("on an admin's connection", 403, "viewer", viewer.ask("token-list", connection=kept))
    refused("and without a token that counts", 401, "invalid token", Api(url, "orlop-api-" + "0" * 32).ask("app-list", connection=kept))


def talk(api, task, script, **more):
    ws = WebSocket(api, "exec")
    same("the upgrade", 101, ws.status)
    ws.send({"task": task, "argv": ["sh", "-c", script], **more})
    return ws


def check_streams():
    told = list(admin.events("logs?app=ours&tail=-1"))
    same("logs", (["<b>hello</b> \ufffd\n"], "end"), ([line["text"] for _, b in told[:-1] for line in b["lines"]], told[-1][0]))
    refused("logs of nothing", 404, "no such app", admin.ask("logs?app=none"))
    events, page = admin.events("events", {"follow": True, "app": "ours"}), Overview(viewer)
    same("the overview", (["ours-box-1"], 1), (page.running(), len(page.rows["node"])))
    scale(admin, "ours", 2)
    page.until(lambda: page.running() == ["ours-box-1", "ours-box-2"] and page.rows["service"]["ours/box"]["status"]["ready"] == 2)
    next(e for _, batch in events for e in batch["events"] if (e["kind"], e["name"]) == ("task.running", "ours-box-2"))
    scale(admin, "ours", 1)
    page.until(lambda: len(page.rows["container"]) == 1)
    same("exec", (b"out\n", b"err\n", {"code": 3}), (lambda o, e, last: (o, e, last["exit"]))(
        *talk(admin, "ours-box-1", "echo out; echo err >&2; exit 3").rest()))
    ws, data = talk(acme, "theirs-box-1", "cat", stdin_open=True), os.urandom(500_000)
    threading.Thread(target=lambda: [ws.send(part) for part in [data] * 8 + [{"eof": True}]]).start()
    assert ws.rest()[0] == data * 8, "more than a window, in both directions"
    ws = talk(admin, "ours-box-1", "read x; stty size", stdin_open=True, tty=True, rows=1, cols=1)
    ws.send({"window": {"rows": 24, "cols": 99}})
    ws.send(b"\n")
    assert b"24 99" in ws.rest()[0]


SENT = {"compose.yaml": '''services:
  box:
    image: busybox
    command: [sleep, inf]
    stop_signal: SIGKILL
    env_file: more.env
    environment: {WORD: "${WORD}"}
    configs: [note]
  night: {image: busybox, x-orlop: {schedule: "0 3 1 1 *", timezone: America/Argentina/Salta}}
configs:
  note: {file: ./parts/note}
''', ".env": "WORD=first\n", "more.env": "MORE=yes\n", "parts/note": "noted\n"}


def check_deploy():
    def deploy(api=admin, changes={}, **more):
        return api.ask("deploy", {"name": "sent", "files": {**SENT, **changes}, **more})

    def edited(old, new):
        return {"compose.yaml": SENT["compose.yaml"].replace(old, new, 1)}

    def says(text):
        page.until(lambda: page.running() == ["ours-box-1", "sent-box-1"] and page.rows["service"]["sent/box"]["status"]["settled"] and
                   page.rows["app"]["sent"]["revision"] == done["revision"])
        same("what it runs with", text, talk(admin, "sent-box-1", "echo $WORD $MORE $(cat /note)").rest()[0])

    page, foreseen = Overview(admin), deploy(dry_run=True)[1]
    same("a dry run", ([("sent-box-1", "created")], ["ours"]), ([(c["name"], c["what"]) for c in foreseen["changes"]], apps(admin)))
    done = deploy()[1]
    says(b"first yes noted\n")
    os.makedirs("sent/parts")
    for path, text in SENT.items():
        pathlib.Path("sent", path).write_text(text)
    orlop("-f", "sent/compose.yaml", "up", "--detach")
    same("the command line makes the same of it", done["revision"], admin("app-spec?app=sent")["revision"])
    done = deploy(changes={".env": "WORD=second"})[1]
    says(b"second yes noted\n")
    refused("a rollback keeps variables", 404, "differs only in variables", admin.ask("rollback", {"app": "sent"}))
    foreseen = admin("rollback", {"app": "sent", "all": True, "dry_run": True})
    same("a rollback's dry run", (True, ["recreated", "kept"]), (foreseen["changed"], [c["what"] for c in foreseen["changes"]]))
    same("it names the variable", 1, sum("box gets an earlier value of variable WORD" in text for text in foreseen["warnings"]))
    same("it changes nothing", done["revision"], admin("app-spec?app=sent")["revision"])
    done = admin("rollback", {"app": "sent", "all": True})
    same("it had the same target", foreseen["as_revision"], done["as_revision"])
    says(b"first yes noted\n")

    first = done["revision"]
    done = deploy(changes={"parts/note": "new\n"})[1]
    says(b"first yes new\n")
    same("another service's config", [], admin("rollback", {"app": "sent", "to": first, "services": ["night"], "dry_run": True})["warnings"])
    for more in ({"dry_run": True}, {"services": ["box"]}):
        done = admin("rollback", {"app": "sent", "to": first, **more})
        same("a config goes back like code", (True, []), (done["changed"], done["consequences"]))
    says(b"first yes noted\n")

    wrong = edited("    env_file", "    ports: [x]\n    env_file")
    pathlib.Path("sent/compose.yaml").write_text(wrong["compose.yaml"])
    told = subprocess.run(["orlop", "-f", "sent/compose.yaml", "up"], capture_output=True, text=True).stderr
    same("an error", told.split("\n")[0], "{file}:{line}:{column}: {path}: {text}".format(**deploy(changes=wrong)[1]["issues"][0]))
    for old, new, words in [("./parts/note", "/etc/passwd", "compose.yaml:11:10: cannot read /etc/passwd"),
                            ("more.env", "../../proc/self/environ", "not found"),
                            ("configs: [note]", "volumes: [../up:/up]", "compose.yaml:8:15: uploaded files cannot be mounted"),
                            ("image: busybox", "build: .", "compose.yaml:3:5: image '")]:
        refused(new, 422, words, deploy(changes=edited(old, new)))
    same("what would be pulled", ["absent:1"], deploy(changes=edited("busybox", "absent:1"), dry_run=True)[1]["pulls"])
    refused("a viewer's", 403, "viewer", deploy(viewer))
    refused("what a tenant may not", 422, "compose.yaml:2:3: service box", deploy(acme, edited("configs: [note]", "privileged: true")))
    admin("app-remove", {"app": "sent"})
    page.until(lambda: "sent" not in page.rows["app"])


def new_tenant(name):
    """With a share of time of its own."""
    orlop("tenant", "create", name, "--isolation", "any", "--requests", "0")
    return with_token("--tenant", name, "--role", "admin")


def check_costly_files():
    first, second, before, name = new_tenant("costly"), new_tenant("costlier"), workers(), "x" * 400_000
    missing = "services:\n" + "".join(f"  s{i}: {{image: absent, pull_policy: never}}\n" for i in range(200))
    refused("a long name in many issues", 422, "cannot read", first.ask("deploy", {"name": "a", "compose": [name], "files": {name: missing}}))
    again = "services: {s: {image: i, labels: {" + "".join(f"k{i}: v," for i in range(30_000)) + "}}}\n" + "--- {}\n" * 30_000
    refused("many documents", 422, "too long to read", second.ask("deploy", {"name": "a", "files": {"compose.yaml": again}}))
    same("the workers", before, workers())


def check_share_of_time():
    busy = new_tenant("busy")
    costly = WebSocket.frame({"none": [{}] * 200_000})  # made once: while we work, the tenant's time grows again

    def uses_it_up():
        until = time.monotonic() + PATIENCE_S  # the less of a processor the worker gets, the longer it takes
        while time.monotonic() < until:
            ws = WebSocket(busy, "exec")
            if ws.status != 101:
                return ws.status
            ws.socket.sendall(costly)
            ws.rest()
    same("a WebSocket's messages take the tenant's time", 503, uses_it_up())
    same("and nobody else's", 200, acme.ask("version")[0])


def check_the_terminal_of_an_admin():
    for words in ["logs"], ["ps", "--no-trunc", "--format", "{{.Command}}"]:
        words, (ours, its) = ["--tenant", "acme", "-p", "theirs", *words], pty.openpty()
        assert b"\x1b[2J" in subprocess.check_output(["orlop", *words]), "a pipe gets the bytes"
        subprocess.run(["orlop", *words], stdout=its, check=True)
        os.close(its)
        shown = b""
        with contextlib.suppress(OSError):  # EIO is a terminal's end
            while more := os.read(ours, 4096):
                shown += more
        os.close(ours)
        assert b"?[2J" in shown, words


def check_revocation():
    made = admin("token-make", {"role": "admin", "ttl_ms": 3600_000})
    api = Api(url, made["token"])
    logs, ws = api.events("logs?app=ours&follow=true"), talk(api, "ours-box-1", "echo; sleep inf")
    while not isinstance(ws.receive(), bytes):
        pass
    orlop("token", "rm", made["id"])
    same("its logs", ("error", "ENOKEY"), (lambda name, data: (name, data["error"]["code"]))(*list(logs)[-1]))
    same("its terminal", "ENOKEY", ws.rest()[2]["error"]["code"])
    refused("its requests", 401, "invalid token", api.ask("app-list"))
    brief = with_token("--ttl", "1s").send("events?follow=true")
    assert b"ENOKEY" in brief.read(), "a token that runs out"


def check_places_of_the_removed():
    orlop("tenant", "create", "left", "--isolation", "any")
    former, present = (with_token("--tenant", "left", "--role", "admin") for _ in range(2))
    kept = former.connect()  # it has a place: its end would free one
    name, silent = former("whoami", connection=kept)["id"], []
    while (ws := WebSocket(former, "exec")).status == 101:
        silent.append(ws)
    refused("all places are taken", 429, "too many", present.ask("version"))
    orlop("token", "rm", name)
    soon("they are free again", lambda: all(answer.status == 200 for answer in [present.send("version") for _ in range(8)]))


def check_other_sites():
    for header, value in ("Origin", "https://example.org"), ("Origin", "http://127.0.0.1:1"), ("Origin", "null"), ("Sec-Fetch-Site", "same-site"):
        refused(value, 403, "other sites", admin.ask("app-list", {}, **{header: value}))
    refused("a log-in from elsewhere", 403, "other sites", nobody.ask("login", {}, Origin="https://example.org"))
    same("our own page", 200, admin.ask("app-list", {}, Origin=url, Sec_Fetch_Site="same-origin")[0])
    same("a WebSocket from elsewhere", 403, WebSocket(admin, "exec", "https://example.org").status)
    for path in "/", "app-list":
        refused("a name that was pointed here", 403, "Host header must be", admin.ask(path, Host="localhost.example.org"))
    for path in "/", "/..%2f..%2fetc/passwd", "app-list":
        response = nobody.send(path)
        assert b"root:" not in response.read() and "Access-Control-Allow-Origin" not in response.headers
        assert "frame-ancestors 'none'" in response.headers["Content-Security-Policy"] and "unsafe" not in str(response.headers)
        same("sniffing", "nosniff", response.headers["X-Content-Type-Options"])
    for accepted, encoding in (("gzip", "gzip"), ("zstd, gzip;q=1.0", "gzip"), ("gzip ; q=0", None), ("gzipped", None),
                               ("gzip, deflate, br", "br"), ("br;q=0, gzip", "gzip")):
        response = nobody.send("/", Accept_Encoding=accepted)
        if response.status != 404:  # built without the dashboard
            same(accepted, encoding, response.headers["Content-Encoding"])
        response.read()


def check_strangers():
    kept = admin.connect()
    admin("version", connection=kept)
    silent = [socket.create_connection((admin.place.hostname, admin.place.port), PATIENCE_S) for _ in range(300)]
    same("the oldest makes room", b"", silent[0].recv(1))
    same("who has a token stays, and comes", [200, 200], [admin.ask("version", connection=c)[0] for c in (kept, None)])
    many = [acme.send("version") for _ in range(130)]
    # Which are refused depends on when the tenant's earlier ones end.
    statuses = [each.status for each in many]
    same("one tenant's connections", (200, {200, 429}, 200), (statuses[0], set(statuses), viewer.ask("version")[0]))
    assert statuses.count(200) <= 128, statuses
    for each in silent + [response.connection for response in many]:
        each.close()


def check_large_requests():
    """While the scheduler is busy, they fill the way to it."""
    links, body = [admin.send("version") for _ in range(24)], json.dumps({"app": "x" * 1_000_000})
    for link in links:
        link.read()
    pid, began = scheduler(), time.monotonic()
    try:
        os.kill(pid, signal.SIGSTOP)
        try:
            for link, name in zip(links, ["app-status", "logs"] * 12):
                link.connection.request("POST", f"/api/v1/{name}", body, {"Authorization": f"Bearer {admin.token}"})
            nobody.send("openapi.json").read()
        finally:
            os.kill(pid, signal.SIGCONT)
        for link in links:
            answer = link.connection.getresponse()
            assert answer.status != 503 and b"ENOBUFS" not in answer.read(), "one is lost for the others"
    except (AssertionError, OSError, http.client.HTTPException):
        if time.monotonic() - began < 8:  # later the worker may rightly give up: RETRY_TIMEOUT_MS, BUS_DEAD_MS
            raise
        print("check_large_requests: this machine is too slow to tell")
        soon("the next worker", lambda: admin.ask("app-list")[0] == 200)


def check_tls():
    orlop("init", "--address", "127.0.0.1")
    tls = ssl.create_default_context(cafile=os.environ["ORLOP_STATE_DIR"] + "/cluster/ca.pem")
    secure = Api("https://localhost:7443", admin.token, tls)
    same("a token from before `init`", ["ours"], apps(secure))
    soon("a terminal, once the agent has its certificate", lambda: talk(secure, "ours-box-1", "echo here").rest()[0] == b"here\n")
    refused("a page without TLS", 403, "other sites", secure.ask("app-list", Origin="http://localhost:7443"))
    pin, secret = orlop("token", "create", "--role", "admin").split("-")[1:]
    refused("a token to join with", 401, "invalid token", Api(url, "orlop-api-" + secret).ask("app-list"))
    joined = subprocess.run(["orlop", "context", "create", "x", "--host", "127.0.0.1", "--token", f"orlop-{pin}-{admin.token[10:]}"],
                            capture_output=True, text=True)
    assert "does not know this token" in joined.stderr, joined


def workers():
    with open(f"/proc/{scheduler()}/task/{scheduler()}/children") as children:
        return [int(pid) for pid in children.read().split()]


def check_deaths():
    for what, pids in ("a worker", workers), ("the scheduler", lambda: [scheduler()]):
        stream = admin.send("overview?follow=true")
        for pid in pids():
            os.kill(pid, signal.SIGKILL)
        with contextlib.suppress(ConnectionError):  # to its end, however that looks
            while stream.fp.read1():
                pass
        soon(f"after {what}: the same port, the same token", lambda: admin.ask("app-list")[0] == 200)


for name, check in list(globals().items()):
    if name.startswith("check_") and (name[6:] in sys.argv[2:] or not sys.argv[2:]):
        check()
