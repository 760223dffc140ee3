"""What scripts do with python3-docker, and what they expect of Docker. Arguments: parts of names of cases; none: all."""
import concurrent.futures, io, json, subprocess, sys, tarfile, time, traceback
import docker
from docker import types
from docker.types import IPAMConfig, IPAMPool

import namespace  # from tests/lib; start this file through its shell script

namespace.require()

client = docker.from_env()
api = client.api
cases = []


def case(f):
    cases.append(f)


def idle(**more):
    return client.containers.run("busybox", "sleep inf", detach=True, **more)


def said(c, command):
    return c.exec_run(["sh", "-c", command]).output.decode().strip()


def status(ask, *arguments, **more):
    try:
        ask(*arguments, **more)
    except docker.errors.APIError as e:
        return e.status_code


def same(a, b):
    assert a == b, (a, b)


def names(**filters):
    return sorted(c["Names"][0][1:] for c in api.containers(all=True, filters=filters))


def address(c, network):
    return api.inspect_container(c.id)["NetworkSettings"]["Networks"][network]["IPAddress"]


def serve(**more):
    c = idle(**more)
    same(said(c, "echo here >/tmp/index.html; httpd -h /tmp"), "")
    return c


def reaches(c, host):
    return said(c, "wget -qO- http://%s/" % host) == "here"


def tar_of(name, data):
    tar = io.BytesIO()
    with tarfile.open(fileobj=tar, mode="w") as t:
        member = tarfile.TarInfo(name)
        member.size = len(data)
        t.addfile(member, io.BytesIO(data))
    return tar.getvalue()


@case
def inspect_has_what_was_sent_and_what_the_image_adds():
    base = client.containers.create("busybox", "true")
    base.commit("more", changes='LABEL of=image\nEXPOSE 81\nVOLUME /v\nCMD ["sleep", "inf"]\nENV A=image B=image')
    sent = dict(cpu_quota=20000, cpu_period=50000, cap_add=["NET_ADMIN"], tmpfs={"/t": "size=1m"}, volumes={"/etc": {"bind": "/e", "mode": "ro,rprivate"}})
    c = client.containers.create("more", environment=["A=own"], ports={"80/tcp": None}, **sent)
    host, config = c.attrs["HostConfig"], c.attrs["Config"]
    same([host[k] for k in ("CpuQuota", "CpuPeriod", "CapAdd", "Tmpfs", "Binds")], [*sent.values()][:-1] + [["/etc:/e:ro,rprivate"]])
    same(host["PortBindings"], {"80/tcp": [{"HostIp": "", "HostPort": ""}]})
    same((c.attrs["Path"], c.attrs["Args"], config["Volumes"], config["Labels"]), ("sleep", ["inf"], {"/v": {}}, {"of": "image"}))
    assert {"A=own", "B=image"} <= set(config["Env"]) and "A=image" not in config["Env"]
    same((c.status, c.attrs["State"]["Error"], c.ports, "Health" in c.attrs["State"]), ("created", "", {}, False))
    before = c.attrs
    c.start()
    c.restart(timeout=0)
    c.reload()
    same((c.id, c.attrs["Created"], c.attrs["Mounts"][1]["Name"]), (before["Id"], before["Created"], before["Mounts"][1]["Name"]))
    same(c.ports["81/tcp"], None)
    same(client.containers.get(c.id[:6]).id, c.id)
    same(names(label="of=image", expose="81", publish=c.ports["80/tcp"][0]["HostPort"], since=base.id), [c.name])
    again = api.create_container_from_config({**config, "HostConfig": host, "NetworkingConfig": {"EndpointsConfig": c.attrs["NetworkSettings"]["Networks"]}})
    same(api.inspect_container(again)["HostConfig"], host)


@case
def filters():
    for name in "web1", "web22", "db":
        client.containers.create("busybox", "true", name=name)
    same(names(name=r"^/(db|web\d)$"), ["db", "web1"])
    same(names(before="db", network="bridge"), ["web1", "web22"])
    same(status(names, status="asleep"), 400)
    client.images.get("busybox").tag("team/one", "1.0")
    same([i["RepoTags"] for i in api.images(filters={"reference": "team/*:1.*"})], [["team/one:1.0"]])
    api.remove_image("team/one:1.0")


@case
def networks_of_one_that_runs():
    same({n.name: n.attrs["Driver"] for n in client.networks.list(filters={"type": "builtin"})}, {"bridge": "bridge", "host": "host", "none": "null"})
    web, other = serve(name="web"), idle(links={"web": "linked"})
    assert reaches(other, address(web, "bridge")) and reaches(other, "linked")
    same(status(api.remove_network, "bridge"), 403)
    net = client.networks.create("side", ipam=IPAMConfig(pool_configs=[IPAMPool(subnet="10.99.0.0/24")]))
    same((len(net.id), net.attrs["Driver"], net.attrs["Scope"], client.networks.get(net.id[:8]).name), (64, "bridge", "local", "side"))
    pid = api.inspect_container(web.id)["State"]["Pid"]
    net.connect(web, aliases=["shop"], ipv4_address="10.99.0.9")
    net.connect(other)
    same(said(web, "ip -o -4 addr show eth1 | awk '{print $4}'"), "10.99.0.9/24")
    same(set(api.inspect_network(net.id)["Containers"]), {web.id, other.id})
    same((status(net.connect, web), status(net.remove)), (403, 403))
    same(status(api.connect_container_to_network, web.id, "nowhere"), 404)
    gone = address(web, "bridge")
    client.networks.get("bridge").disconnect(web)
    same(said(web, "ls /sys/class/net | xargs; ip route | grep ^default | cut -d' ' -f3; grep ^nameserver /etc/resolv.conf"), "eth1 lo\n10.99.0.1\nnameserver 10.99.0.1")
    assert reaches(other, "shop") and reaches(web, "web") and gone not in said(web, "cat /etc/hosts")
    net.disconnect(web)
    same(said(web, "ls /sys/class/net"), "lo")
    net.connect(web)
    assert reaches(other, "web")
    same(api.inspect_container(web.id)["State"]["Pid"], pid)


@case
def limits_of_one_that_runs():
    c = idle(mem_limit="32m")
    limit = lambda: api._get(api._url("/containers/{0}/stats", c.id), params={"stream": 0, "one-shot": 1}).json()["memory_stats"]["limit"] >> 20
    for mib in 256, 48:
        c.update(mem_limit=mib << 20, cpu_quota=50000, restart_policy={"Name": "always"})
        same(limit(), mib)
    c.reload()
    same((c.status, c.attrs["HostConfig"]["CpuQuota"], c.attrs["HostConfig"]["Memory"] >> 20), ("running", 50000, 48))
    ends = client.containers.run("busybox", ["sh", "-c", "until rm /go; do sleep .1; done 2>/dev/null; exit 1"], detach=True)
    ends.update(restart_policy={"Name": "on-failure"})
    events = client.events(decode=True, filters={"container": ends.id})
    ends.exec_run("touch /go")
    while next(events)["Action"] != "start" or not api.inspect_container(ends.id)["RestartCount"]:
        pass


@case
def no_start_where_another_may_trace_it():
    def beside(other, **more):
        return client.containers.create("busybox", "sleep inf", pid_mode="container:" + other.name, **more)

    first, elsewhere = idle(), idle(cap_add=["SYS_PTRACE"])
    debugger, late = beside(first, cap_add=["SYS_PTRACE"]), beside(first)
    debugger.start()
    for c in late, beside(elsewhere):
        try:
            c.start()
        except docker.errors.APIError as e:
            assert "has SYS_PTRACE" in e.explanation, e
        else:
            assert False, "it has started"
    debugger.kill()
    late.start()


@case
def namespaces_and_volumes_of_another():
    first = serve(volumes=["/unnamed", "named:/named"])
    said(first, "echo shared >/unnamed/file")
    mode = "container:" + first.name
    second = idle(network_mode=mode, pid_mode=mode, ipc_mode=mode, volumes_from=[first.name + ":ro"])
    second.reload()
    same(second.attrs["HostConfig"]["NetworkMode"], "container:" + first.id)
    assert reaches(second, "127.0.0.1") and "httpd" in said(second, "ps")
    same(said(second, "cat /unnamed/file; touch /named/x 2>/dev/null || echo not"), "shared\nnot")
    second.kill()
    first.kill()
    same(status(second.start), 409)
    same((status(api.remove_volume, "named"), api.volumes(filters={"dangling": True})["Volumes"]), (409, []))
    second.remove(v=True)
    first.put_archive("/named", tar_of("late", b"while it is stopped"))
    assert b"while it is stopped" in b"".join(first.get_archive("/named")[0])
    first.remove(v=True)
    same([v.name for v in client.volumes.list()], ["named"])
    same(client.containers.run("busybox", "cat /named/late", volumes=["named:/named"]), b"while it is stopped")


@case
def changes_and_sizes():
    c = client.containers.run("busybox", ["sh", "-c", "rm /bin/vi; head -c 5000 /dev/zero | tee /new >/v/file"], volumes=["sized:/v"], detach=True)
    c.wait()
    same({d["Path"]: d["Kind"] for d in c.diff()}, {"/usr": 0, "/usr/bin": 0, "/usr/bin/vi": 2, "/new": 1})
    same(api.containers(all=True, size=True)[0]["SizeRw"], 5000)
    same([v["UsageData"] for v in api.df()["Volumes"]], [{"Size": 5000, "RefCount": 1}])
    same(api.prune_containers()["SpaceReclaimed"], 5000)


@case
def execs_and_attaching():
    c = client.containers.run("busybox", ["sh", "-c", "echo early; exec cat"], detach=True, tty=True, stdin_open=True)
    detached = api.exec_create(c.id, ["sh", "-c", "until [ -e /go ]; do sleep .1; done; exit 5"])
    api.exec_start(detached, detach=True)
    assert api.exec_inspect(detached)["Running"] and api.exec_inspect(detached)["Pid"]
    same(api.inspect_container(c.id)["ExecIDs"], [detached["Id"]])
    ends = client.events(decode=True, filters={"event": "exec_die", "label": "execID=" + detached["Id"]})
    c.exec_run("touch /go")
    same((next(ends)["Actor"]["Attributes"]["exitCode"], api.exec_inspect(detached)["ExitCode"]), ("5", 5))
    next(c.logs(stream=True, follow=True))
    assert c.attach(logs=True).startswith(b"early")
    typed = c.attach_socket(params={"stdin": 1, "stdout": 1, "stream": 1, "detachKeys": "ctrl-x,q"})._sock
    typed.sendall(b"a\n")
    assert typed.recv(100).startswith(b"a")
    second = c.attach_socket(params={"stdout": 1, "stream": 1})._sock
    typed.sendall(b"both\n")
    next(b for b in iter(lambda: second.recv(100), b"") if b"both" in b)
    typed.sendall(b"\x18q")
    while typed.recv(100):
        pass
    c.pause()
    same((status(c.exec_run, "true"), status(c.start)), (409, 409))


@case
def a_terminal_that_nobody_is_at():
    c = idle(tty=True)
    c.resize(12, 78)
    same(said(c, "until stty size </proc/1/fd/0 | grep 78; do sleep .1; done"), "12 78")


@case
def signals_and_processes():
    since = time.time()
    c = client.containers.run("busybox", ["sh", "-c", "trap 'exit 5' USR1; echo ready; sleep inf & wait"], detach=True)
    next(c.logs(stream=True, follow=True))
    top = c.top(ps_args="aux")
    row = dict(zip(top["Titles"], top["Processes"][0]))
    assert (row["USER"], row["TTY"]) == ("root", "?") and row["STAT"][0] in "RSD" and int(row["VSZ"]) > int(row["RSS"]) > 0, row
    c.exec_run("echo a")
    c.kill("WINCH")
    api._raise_for_status(api._post(api._url("/containers/{0}/stop", c.id), params={"signal": "USR1", "t": 100}))
    same(c.wait()["StatusCode"], 5)
    told = api.events(since=since, until=time.time(), filters={"container": c.id}, decode=True)
    same([e["Action"] + e["Actor"]["Attributes"].get("signal", "") for e in told],
         ["create", "start", "top", "exec_create: echo a", "exec_start: echo a", "exec_die", "kill28", "kill10", "die", "stop"])
    same(next(api.events(since=since, filters={"event": "exec_die"}, decode=True))["id"], c.id)  # the past of who stays, too


@case
def links_and_files_of_etc():
    serve(name="db", environment={"K": "v"}, ports={"80/tcp": None})
    c = idle(name="app", links={"db": "my-db"}, environment={"MY_DB_NAME": "own"})
    same(said(c, "echo $MY_DB_ENV_K $MY_DB_NAME $MY_DB_PORT; wget -qO- http://$MY_DB_PORT_80_TCP_ADDR/"), "v own tcp://my-db:80\nhere")
    same((c.attrs["HostConfig"]["Links"], [v for v in c.attrs["Config"]["Env"] if "MY_DB" in v]), (["/db:/app/my-db"], ["MY_DB_NAME=own"]))
    api.remove_container("app/my-db", link=True)
    c.reload()
    same((c.attrs["HostConfig"]["Links"], names()), (None, ["app", "db"]))
    same(said(c, "echo 127.0.0.9 more >>/etc/hosts; grep more /etc/hosts"), "127.0.0.9 more")
    same(said(c, "cat /sys/class/net/eth0/address"), c.attrs["NetworkSettings"]["MacAddress"])
    assert "Read-only" in said(idle(read_only=True), "echo >>/etc/hosts")


@case
def what_has_no_effect_is_told_and_kept():
    net = client.networks.create("side", ipam=IPAMConfig(options={"a": "b"}))
    made = api.create_container("busybox", environment={"UNSET": None}, healthcheck={"test": "true"},
                                host_config=api.create_host_config(isolation="default", volume_driver="other", cpuset_mems="0"))
    same(made["Warnings"], ["CpusetMems has no effect with Orlop"])
    net.connect(made["Id"], driver_opt={"k": "v"})
    c = api.inspect_container(made)
    same([c["HostConfig"].get(k) for k in ("Isolation", "VolumeDriver", "CpusetMems", "Annotations")], ["default", "other", "0", None])
    same((c["Config"]["Env"][0], c["Config"]["Healthcheck"]), ("UNSET", {"Test": ["CMD-SHELL", "true"]}))
    same((c["NetworkSettings"]["Networks"]["side"]["DriverOpts"], net.attrs["IPAM"]["Options"]), ({"k": "v"}, {"a": "b"}))
    same(status(client.containers.create, "busybox", volume_driver="other", volumes=["/v"]), 400)
    same(status(client.containers.create, "busybox", volumes=["/tmp:/x", "/var:/x/"]), 400)
    same(status(client.containers.create, "busybox", nano_cpus=9999 * 10**9), 400)
    same(api._post_json(api._url("/containers/{0}/update", c["Id"]), data={"NanoCpus": 9999 * 10**9}).status_code, 400)
    same(status(client.networks.create, "six", ipam=IPAMConfig(pool_configs=[IPAMPool(subnet="fd00::/64")])), 400)


@case
def images_that_are_made():
    before = len(api.images())
    api.import_image_from_data(tar_of("a", b"b"), repository="flat", changes=["USER 5", 'CMD ["a"]'])
    config = api.inspect_image("flat")["Config"]
    same((config["User"], config["Cmd"]), ("5", ["a"]))
    same(status(api.import_image_from_data, tar_of("a", b"b"), changes=["RUN a"]), 400)
    api.remove_image("flat")
    same(len(api.images()), before)
    unnamed = client.containers.create("busybox", "true", labels={"a": "b"}).commit()
    same((unnamed.attrs["Parent"], unnamed.tags, unnamed.labels), (api.inspect_image("busybox")["Id"], [], {"a": "b"}))
    same(client.containers.run(unnamed.id, "echo runs"), b"runs\n")
    same(status(api.remove_image, unnamed.id), 409)  # that one has ended, and needs it
    same([i["Id"] for i in api.images(filters={"dangling": True})], [unnamed.id])


@case
def starts_that_fail():
    same(status(client.containers.create, "busybox", network="nowhere"), 400)  # at a 404 clients pull the image
    c = client.containers.create("busybox", "nothing")
    same(status(c.start), 500)
    assert "not found" in api.inspect_container(c.id)["State"]["Error"]
    client.networks.create("side", ipam=IPAMConfig(pool_configs=[IPAMPool(subnet="10.98.0.0/24")]))
    fixed = dict(host_config=api.create_host_config(network_mode="side"), networking_config={"EndpointsConfig": {"side": api.create_endpoint_config(ipv4_address="10.98.0.9")}})
    api.start(api.create_container("busybox", "sleep inf", **fixed))
    second, third = (api.create_container("busybox", "sleep inf", **fixed) for _ in range(2))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        starts = [pool.submit(status, api.start, c) for c in (second, third)]
        while "Pending" not in api.containers(all=True, filters={"id": third["Id"]})[0]["Status"] and not starts[1].done():
            pass
        api.remove_container(third, force=True)
        same([s.result() for s in starts], [500, 500])
    same(api.inspect_container(second)["State"]["Running"], False)


@case
def a_long_list():
    subprocess.run(["orlop", "-p", "many", "-f", "-", "create"], check=True, capture_output=True, text=True,
                   input="services: {a: {image: busybox, scale: 200, volumes: ['data:/d'], labels: {l: %s}}}\nvolumes: {data: {}}" % ("x" * 8000))
    client.containers.create("busybox", name="last")
    listed = api.containers(all=True)
    same([c["Names"][0] for c in listed], ["/last"] + ["/many-a-%d" % n for n in range(1, 201)])
    same((listed[-1]["Mounts"][0]["Name"], listed[-1]["HostConfig"]["NetworkMode"]), ("many_data", "many_default"))
    same((len(api.containers(limit=70)), api.containers(), names(label="com.docker.compose.container-number=130")), (70, [], ["many-a-130"]))
    subprocess.run(["orlop", "-p", "many", "down"], check=True, capture_output=True)


@case
def a_service_is_shown_as_it_was_sent():
    task = types.TaskTemplate(types.ContainerSpec("busybox", privileges=types.Privileges(selinux_disable=True)),
                              resources=types.Resources(cpu_reservation=3500000), restart_policy=types.RestartPolicy("any", delay=5),
                              placement=types.Placement(platforms=[("mips", "linux")]))
    net = client.networks.create("side", driver="overlay")
    id = api.create_service(task, networks=["side"], update_config=types.UpdateConfig(delay=5))
    shown = api.inspect_service(id)
    spec = shown["Spec"]
    same([spec["TaskTemplate"][k] for k in ("Resources", "RestartPolicy", "Placement")], [task[k] for k in ("Resources", "RestartPolicy", "Placement")])
    same((spec["Networks"], spec["UpdateConfig"]["Delay"], spec["TaskTemplate"]["ContainerSpec"]["Image"]), ([{"Target": net.id}], 5, "busybox"))
    same(("RollbackConfig" in spec, "RollbackConfig" in api.inspect_service(id, insert_defaults=True)["Spec"]), (False, True))
    assert shown["CreatedAt"] > "2"
    while not (tasks := api.tasks({"service": id["ID"]})):
        pass
    assert "node.platform.arch" in tasks[0]["Status"]["Err"], tasks
    api.remove_service(id)


@case
def events():
    since = time.time()
    c = client.containers.create("busybox", "true", labels={"told": "yes"}, volumes=["told:/v"])
    for _ in range(4):
        c.start()
        c.wait()
    c.rename("renamed")
    c.remove()
    api.remove_volume("told")
    api.tag("busybox", "told")
    api.remove_image("told")
    until = time.time()
    told = lambda **filters: [e["Action"] for e in api.events(since=since, until=until, filters=filters, decode=True)]
    same(*(list(api.events(since=s, until=until, decode=True)) for s in (1, since - 86400)))  # since 1970
    same(told(label="told=yes"), ["create"] + ["start", "die"] * 4 + ["rename", "destroy"])
    same(told(volume="told"), ["create", "destroy"])
    same(told(type="image", image="told"), ["tag", "untag"])
    same(told(network="bridge", event=["connect", "disconnect"]), ["connect", "disconnect"] * 4)


@case
def each_event_is_one_http_chunk():
    spaces = "<" + " " * 3000 + ">"
    c = client.containers.create("busybox", "true", labels={"spaces": spaces})
    for n in range(15):
        c.rename(f"spaces{n}")
    interval = dict(since=1, until=time.time(), filters={"container": c.id})
    decoded = list(api.events(decode=True, **interval))
    same([len(e["Actor"]["Attributes"]["spaces"]) for e in decoded], [len(spaces)] * 16)
    same([json.loads(chunk) for chunk in api.events(**interval)], decoded)


@case
def a_swarm_is_there():
    same(api.init_swarm("127.0.0.1"), api.info()["Swarm"]["NodeID"])
    same(status(api.leave_swarm), 503)
    node = client.nodes.list()[0]
    node.update({**node.attrs["Spec"], "Name": "mine"})
    same(api.inspect_node(node.id)["Spec"], {**node.attrs["Spec"], "Name": "mine"})
    same(status(node.remove, force=True), 400)


failed = False
for f in cases:
    if sys.argv[1:] and not any(part in f.__name__ for part in sys.argv[1:]):
        continue
    try:
        f()
    except Exception:
        failed = True
        print("FAILED:", f.__name__, traceback.format_exc(limit=2, chain=False), flush=True)
    for c in api.containers(all=True):
        api.remove_container(c["Id"], force=True, v=True)
    api.prune_networks()
    api.prune_volumes({"all": True})
sys.exit(failed)
