"""roles.py URL: calls every method of the HTTP API with every role, and prints which roles were admitted."""
import json
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[2] / "lib"))
from api_client import Api, WebSocket

ROLES = {"anonymous": None, "tenant-viewer": "--tenant acme --role viewer", "tenant": "--tenant acme --role admin",
         "deployer": "--app shop", "viewer": "--role viewer", "developer": "--role developer --app shop",
         "admin": "--role admin"}
ENDS_ACCESS = ("logout", "ca-rotate")  # they come last, each with a new token


def client(role):
    if not ROLES[role]:
        return Api(sys.argv[1])
    line = ["orlop", "token", "create", "--api", *ROLES[role].split()]
    return Api(sys.argv[1], subprocess.run(line, check=True, capture_output=True, text=True).stdout.strip())


def request_for(role, name, operations):
    """A role is checked before the request's content, but a developer's request must name one of its apps."""
    if role != "developer":
        return {}
    nested = {"app-apply": {"app": {"name": "shop"}}, "app-run": {"app": {"name": "shop"}}, "dry-run": {"scale": {"app": "shop"}},
              "source-add": {"settings": {"app": "shop"}}}
    text = json.dumps(operations)
    fields = next((schema.get("properties", {}) for title, schema in document["components"]["schemas"].items()
                   if title.endswith(("Request", "Ref")) and f'/{title}"' in text), {})
    return nested.get(name) or {key: "shop" for key in ("app", "deployer_of") if key in fields}


def is_admitted(api, name, operations, request):
    if "101" in operations.get("get", {}).get("responses", {}):
        socket = WebSocket(api, name)
        if socket.status != 101:
            assert socket.status in (401, 403), (name, socket.status)
            return False
        socket.send(request)
        with socket.socket:
            first = socket.receive()
        return not isinstance(first, dict) or first.get("error", {}).get("code") not in ("EPERM", "ENOKEY")
    response = api.send(name, request if "post" in operations else None)
    response.connection.close()
    return response.status not in (401, 403)


clients = {role: client(role) for role in ROLES}
document = clients["anonymous"]("openapi.json")
paths = {path.removeprefix("/api/v1/"): item for path, item in document["paths"].items()}
table = {}
for name in sorted(paths, key=lambda name: (ENDS_ACCESS.index(name) + 1 if name in ENDS_ACCESS else 0, name)):
    if name in ENDS_ACCESS:
        clients = {role: client(role) for role in ROLES}
    table[name] = [role for role, api in clients.items() if is_admitted(api, name, paths[name], request_for(role, name, paths[name]))]
print(*(f"{name:26} {' '.join(roles)}".rstrip() for name, roles in sorted(table.items())), sep="\n")
