"""Runs one case of cases.txt, and normalizes its result to a text, or to a response's shape: a list of fields."""
import io
import json
import os
import re
import signal
import subprocess
import tarfile
import time

import docker
from docker import types

client = docker.from_env(timeout=60)
api = client.api
node = subprocess.Popen(["node", os.path.join(os.path.dirname(__file__), "dockerode.mjs")], stdin=subprocess.PIPE,
                        stdout=subprocess.PIPE, text=True)
last_error = ""  # of the last case, in full

# Errors are compared by status and by these phrases, which clients and scripts search for.
PHRASES = ["no such container", "no such image", "no such volume", "no such exec", "no such object", "not found",
           "is not running", "is not paused", "is already paused", "is paused", "already in use", "already exists",
           "volume is in use", "active endpoints", "port is already allocated", "is not connected", "invalid filter",
           "conflict", "could not find the file", "returned a non-zero code", "out of sequence", "too new",
           "invalid reference format", "read-only file system", "bind source path does not exist"]
VARIABLE = [(r"[0-9a-f]{64}", "ID"), (r"\b[0-9a-f]{12}\b", "SHORT-ID"), (r"\b10\.(?!1\.2\.3)\d+\.\d+\.\d+", "IP"),
            (r"\b02:4[2f](?!:ac:11)(:\w\w){4}", "MAC"), (r"\d{4}-\d\d-\d\dT[\d:.]+Z", "TIME"), (r"(?<=0:)[3-6]\d{4}\b", "PORT"),
            (r"Less than a second|About a minute|\d+ (second|minute)s?", "AGE")]
# The contents of these depend on the host.
OPAQUE = {"stats", "blkio_stats", "percpu_usage", "Runtimes", "DriverStatus", "Warnings"}
SHELL = """r() { docker run --rm "$@"; }; up() { docker run -d --init "$@" busybox sleep inf >/dev/null; }
i() { docker inspect -f "{{json $2}}" "$1"; }; has() { i "$(docker create "${@:2}" busybox true 2>/dev/null)" "$1"; }
q() { "$@" >/dev/null 2>&1; }; soon() { until eval "$1" >/dev/null 2>&1; do [ $SECONDS -lt 100 ] || exit; sleep .2; done; }; dc() { docker compose "$@"; }
digits() { sed -E 's/[0-9.]+[kKMG]?i?/N/g'; }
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


class Shape(list):
    pass


def fields(value, path):
    if isinstance(value, (str, int, float)):
        yield f"{path}={'number' if type(value) in (int, float) else type(value).__name__}"
        return
    yield path  # null, [] and {} are equivalent
    if value and path.rpartition(".")[2] not in OPAQUE:
        for key, each in value.items() if isinstance(value, dict) else (("", each) for each in value):
            yield from fields(each, f"{path}.{normal(key)}" if key else path)


def shape(value):
    return Shape(sorted(set(fields(value, "")) - {""}))


def http(request, body=None, raw=False):
    """Returns the status and, if RAW, the body with its stream framing."""
    method, path = request.split()
    response = api.request(method, f"{api.base_url}/v1.45{path}", json=body)
    if response.status_code >= 400:
        return error(response.status_code, response.text)
    return f"{response.status_code} {response.content if raw else ''}"


def normal(text):
    for pattern, name in VARIABLE:
        text = re.sub(pattern, name, text)
    return " ".join(text.split())


def error(status, message):
    global last_error
    last_error = message
    return f"[{', '.join([str(status)] + [p for p in PHRASES if p in message.lower()])}]"


def shell(command):
    with subprocess.Popen(["bash", "-c", SHELL + command], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, start_new_session=True, errors="replace") as p:
        try:
            out, err = p.communicate()
        except TimeoutError:
            os.killpg(p.pid, signal.SIGKILL)
            raise
    failure = error(p.returncode, err)
    return f"{out} {failure}" if p.returncode else out


def python(text):
    *steps, last = text.split(" ;; ")
    exec("\n".join(steps), globals())
    return eval(last, globals())


def javascript(text):
    print(text, file=node.stdin, flush=True)
    result = json.loads(node.stdout.readline())
    if "status" in result:
        return error(result["status"], result["message"])
    return shape(result["value"]) if isinstance(result["value"], (dict, list)) else result["value"]


def run(case):
    global last_error
    last_error = ""
    signal.alarm(int(os.environ.get("ORLOP_TEST_PATIENCE", 1)) * 120)
    try:
        value = python(case[4:]) if case.startswith(">>> ") else javascript(case[4:]) if case.startswith("js> ") else shell(case)
    except docker.errors.APIError as e:
        value = error(e.status_code, str(e.explanation))
    except Exception as e:
        value = error(type(e).__name__, str(e))
    finally:
        signal.alarm(0)
    if isinstance(value, Shape):
        return value
    return normal(value if isinstance(value, str) else json.dumps(value, sort_keys=True, default=str).replace('"', ""))


def methods():
    """The methods of both libraries that send requests, as the cases call them."""
    local = re.compile(r"create_\w+_(config|spec)$|reload_config|get_adapter|docker\.(get(?!Images|Events)|run\w|follow)")
    names = ["api." + name for name in dir(docker.APIClient)
             if name[0] != "_" and getattr(getattr(docker.APIClient, name), "__module__", "").startswith("docker.")]
    return [name for name in names + javascript("methods()").split() if not local.search(name)]


def reset():
    """Leaves only the image busybox."""
    if api.info()["Swarm"]["ControlAvailable"]:
        for service in api.services():
            api.remove_service(service["ID"])
    while containers := api.containers(all=True):
        for container in containers:
            http(f"DELETE /containers/{container['Id']}?force=1&v=1")  # it may be removing itself
    for tag in {tag for image in api.images() for tag in image["RepoTags"] or []} - {"busybox:latest"}:
        api.remove_image(tag, force=True)
    api.prune_images()
    api.prune_networks()
    for volume in api.volumes()["Volumes"] or []:
        http(f"DELETE /volumes/{volume['Name']}")
    os.environ["BEGUN"] = str(time.time() + 0.01)
    time.sleep(0.02)  # events have a resolution of a millisecond


def time_out(*_):
    raise TimeoutError


signal.signal(signal.SIGALRM, time_out)
