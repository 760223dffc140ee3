"""Describes a saved image as lines of text: its settings, and each file's type, mode, owner, content and capabilities."""
import hashlib
import json
import posixpath
import tarfile

SETTINGS = ["Cmd", "Entrypoint", "ExposedPorts", "Healthcheck", "OnBuild", "Shell", "StopSignal", "User", "Volumes", "WorkingDir"]
# Builders leave these mount points in an image, and a runtime mounts over them.
MOUNT_POINTS = {"/", "/dev", "/proc", "/sys", "/etc/hostname", "/etc/hosts", "/etc/resolv.conf"}


def describe_content(data):
    return json.dumps(data.decode()) if len(data) < 400 and data.isascii() else hashlib.sha256(data).hexdigest()[:16]


def describe_capabilities(member):
    value = member.pax_headers.get("SCHILY.xattr.security.capability")
    return f" capabilities {value.encode(errors='surrogateescape').hex()}" if value else ""


def describe_member(layer, member):
    owner = f"{member.uid}:{member.gid}"
    if member.issym():
        return f"link {owner} {member.linkname}"
    if member.isfile() or member.islnk():
        return f"file {member.mode & 0o7777:o} {owner} {describe_content(layer.extractfile(member).read())}{describe_capabilities(member)}"
    return f"{'directory' if member.isdir() else 'special'} {member.mode & 0o7777:o} {owner}"


def apply_layer(files, layer):
    added = {}
    for member in layer.getmembers():
        path = posixpath.normpath("/" + member.name.lstrip("/"))
        directory, name = posixpath.split(path)
        if name == ".wh..wh..opq":
            path = directory
        elif name.startswith(".wh."):
            path = posixpath.join(directory, name[4:])
            files.pop(path, None)
        else:
            added[path] = describe_member(layer, member)
        if name.startswith(".wh.") or (path in files and not member.isdir()):
            for below in [other for other in files if other.startswith(path + "/")]:
                del files[below]
    files.update(added)


def describe(path):
    with tarfile.open(path) as archive:
        manifest = json.load(archive.extractfile("manifest.json"))[0]
        document = json.load(archive.extractfile(manifest["Config"]))
        files = {}
        for name in manifest["Layers"]:
            with tarfile.open(fileobj=archive.extractfile(name)) as layer:
                apply_layer(files, layer)
    config = document["config"]
    config["WorkingDir"] = (config.get("WorkingDir") or "").rstrip("/")
    settings = {key: config[key] for key in SETTINGS if config.get(key)}
    settings |= {"Env " + entry.partition("=")[0]: entry.partition("=")[2] for entry in config.get("Env") or []}
    settings |= {"Label " + key: value for key, value in (config.get("Labels") or {}).items()}
    if document.get("author"):
        settings["Author"] = document["author"]
    if dated := [step["created"] for step in document.get("history", []) if step.get("created", "").startswith("2001-")]:
        settings["Dated steps"] = dated  # only SOURCE_DATE_EPOCH gives that year
    return ({key: json.dumps(value, sort_keys=True, ensure_ascii=False) for key, value in settings.items()}
            | {path: text for path, text in files.items() if path not in MOUNT_POINTS})


def changes(image, bases):
    """The differences from the most similar of the named base images."""
    def changes_from(name):
        base = bases[name]
        return [f"like {name}"] + [f"{key}: {image.get(key, 'absent')}" for key in sorted(image | base) if image.get(key) != base.get(key)]
    return min(map(changes_from, bases), key=len)
