"""Tries the rows of sweep.txt, whose head says how to read it. Arguments: parts of the titles of sections; none: all."""
import io, json, os, re, signal, subprocess, sys, tarfile, time
import docker
from docker import types

client = docker.from_env(timeout=60)
api = client.api
SHELL = """r() { docker run --rm "$@"; }; up() { docker run -d --init "$@" busybox sleep inf >/dev/null; }
i() { docker inspect -f "{{json $2}}" "$1"; }; has() { i "$(docker create "${@:2}" busybox true 2>/dev/null)" "$1"; }
q() { "$@" >/dev/null 2>&1; }; soon() { until eval "$1" >/dev/null 2>&1; do [ $SECONDS -lt 120 ] || exit; sleep .2; done; }; dc() { docker compose "$@"; }
told() { docker events --since "$BEGUN" --until "$(date +%s.%N)" --format '{{.Action}}' "$@"; }
"""


def tar(**files):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as t:
        for name, text in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(text)
            t.addfile(member, io.BytesIO(text.encode()))
    return out.getvalue()


def made(command="true", **more):
    return client.containers.create("busybox", command, **more)


def idle(**more):
    return client.containers.run("busybox", "sleep inf", detach=True, init=True, **more)


def build(text, **more):
    return client.images.build(fileobj=io.BytesIO(text.encode()), rm=True, **more)[0]


def spec(container=None, task=None, **more):
    """Of a new service, as it is shown."""
    template = types.TaskTemplate(types.ContainerSpec("busybox", ["true"], **container or {}), **task or {})
    id = api.create_service(template, **{"mode": types.ServiceMode("replicated", 0), **more})
    return api.inspect_service(id)["Spec"]


def shell(command):
    with subprocess.Popen(["bash", "-c", SHELL + command], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, start_new_session=True) as p:
        try:
            return p.communicate()[0].decode(errors="replace") + (" [%d]" % p.returncode if p.returncode else "")
        except TimeoutError:
            os.killpg(p.pid, signal.SIGKILL)
            raise


def python(text):
    *steps, last = text.split(" ;; ")
    exec("\n".join(steps), globals())
    value = eval(last, globals())
    return value.decode() if isinstance(value, bytes) else json.dumps(value, sort_keys=True, default=str).replace('"', "")


def outcome(command):
    signal.alarm(int(os.environ.get("ORLOP_TEST_PATIENCE", 1)) * 40)
    try:
        return python(command[4:]) if command.startswith(">>> ") else shell(command)
    except docker.errors.APIError as e:
        return "%d %s" % (e.status_code, e.explanation)
    except Exception as e:
        return "%s: %s" % (type(e).__name__, e)
    finally:
        signal.alarm(0)


def give_up(*_):
    raise TimeoutError


def clear():
    for s in api.services():
        api.remove_service(s["ID"])
    for c in api.containers(all=True):
        api.remove_container(c["Id"], force=True, v=True)
    api.prune_networks()
    api.prune_volumes({"all": True})
    os.environ["BEGUN"] = str(time.time())


signal.signal(signal.SIGALRM, give_up)
wanted, passed, known, failed = False, 0, 0, 0
for row in open(os.path.join(os.path.dirname(__file__), "sweep.txt")).read().splitlines():
    if row.startswith("## "):
        wanted = not sys.argv[1:] or any(part in row for part in sys.argv[1:])
        if wanted:
            clear()
    if not wanted or not row or row.startswith("#"):
        continue
    command, _, pattern = row.removeprefix("! ").partition(" ==>")
    got = " ".join(outcome(command).split())
    fits = re.fullmatch(pattern.strip(), got)
    if fits:
        passed += 1
    elif row.startswith("! "):
        known += 1
    else:
        failed += 1
    if bool(fits) == row.startswith("! "):
        print("%s: %s\n    %s" % ("no longer different" if fits else "FAILED", row, got[:400]), flush=True)
clear()
print(f"{passed + known + failed} rows: {passed} as with Docker, {known} known to be different, {failed} failed")
sys.exit(failed > 0)
