"""Makes the probe images as `docker save` archives, which both engines load."""

import hashlib
import io
import json
import tarfile
from pathlib import Path

HERE = Path(__file__).parent
PLAIN = {"Cmd": ["/serve"], "Env": ["PATH=/usr/sbin:/usr/bin"]}
CONFIGS = {
    "probe:latest": PLAIN,
    "127.0.0.1:5000/probe:1": PLAIN,  # nothing listens there, so a pull fails
    "configured:latest": {
        "Entrypoint": ["/serve", "entry"],
        "Cmd": ["cmd"],
        "Env": ["FROM_IMAGE=1", "BOTH=image"],
        "User": "app",
        "WorkingDir": "/data",
        "Volumes": {"/data": {}},
        "ExposedPorts": {"80/tcp": {}},
        "StopSignal": "SIGUSR1",
        "Labels": {"from.image": "1"},
        "Healthcheck": {"Test": ["CMD", "true"], "Interval": 300_000_000},
    },
}


def pack(entries):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, data, mode, owner in entries:
            info = tarfile.TarInfo(name)
            info.type = tarfile.DIRTYPE if data is None else tarfile.REGTYPE
            info.size, info.mode, info.uid, info.gid = len(data or b""), mode, owner, owner
            tar.addfile(info, io.BytesIO(data or b""))
    return out.getvalue()


def archives(busybox):
    with tarfile.open(busybox) as tar:

        def blob(descriptor):
            return tar.extractfile("./blobs/" + descriptor["digest"].replace(":", "/")).read()

        manifest = json.loads(blob(json.load(tar.extractfile("./index.json"))["manifests"][0]))
        base, architecture = blob(manifest["layers"][0]), json.loads(blob(manifest["config"]))["architecture"]
    top = pack([
        ("serve", (HERE / "serve.sh").read_bytes(), 0o755, 0),
        ("probe", (HERE / "probe.sh").read_bytes(), 0o755, 0),
        ("etc", None, 0o755, 0),
        ("etc/passwd", b"root:x:0:0::/root:/bin/sh\napp:x:1000:1000::/home/app:/bin/sh\n", 0o644, 0),
        ("etc/group", b"root:x:0:\nwheel:x:10:root\nstaff:x:50:app\nvideo:x:44:\napp:x:1000:\n", 0o644, 0),
        ("data", None, 0o775, 1000),
        ("data/seed", b"seed", 0o644, 1000),
        ("data/sub", None, 0o755, 1000),
        ("data/sub/deep", b"deep", 0o644, 1000),
        ("empty", None, 0o750, 1000),
    ])
    rootfs = {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(layer).hexdigest() for layer in (base, top)]}
    for name, settings in CONFIGS.items():
        config = json.dumps({"architecture": architecture, "os": "linux", "config": settings, "rootfs": rootfs})
        index = json.dumps([{"Config": "config.json", "RepoTags": [name], "Layers": ["base.tar", "top.tar"]}])
        files = {"manifest.json": index.encode(), "config.json": config.encode(), "base.tar": base, "top.tar": top}
        yield pack((path, data, 0o644, 0) for path, data in files.items())
