"""The commands that are not steps. test_commands.py checks that these lists and the steps together cover the command table."""

READ_ONLY = """
app diff, app history, app ls, audit, backup ls, backup state, backup status, ca ls, canary ls, completion, config, context ls, context show,
data ls, doctor, env ls, events, export, help, image history, image inspect, image ls, image save, images, inspect, job history, job ls, logs, ls,
network inspect, network ls, node inspect, node ls, port, port-forward, preview ls, ps, route logs, route ls, route stats, sandbox ls, secret inspect, secret ls,
sim, snapshot inspect, snapshot ls, stats, status, system df, task inspect, task ls, tenant inspect, tenant ls, token ls, top, version,
image outdated, silence ls, source logs, source ls, source webhook, sso ls, sso show, syslog status, tenant usage, user ls, volume inspect, volume ls, volumes, wait, webhook ls, why
"""

# Mutating commands, and why they are not steps.
NOT_STEPS = {
    "dev, init, join, token create, image import": "the setup of every run uses them",
    "node add, node upgrade": "they need SSH servers and release packages",
    "build, image build": "the step `promote` builds through a source, and the result deploys like any other release",
    "pull, push, login, logout, image pull, image push": "they need a registry",
    "migrate": "it needs a Docker daemon",
    "syslog set, syslog disable": "they need a syslog server, and change nothing that the app's clients see",
    "route retry": "it needs an ACME server, and the app's route is plain HTTP",
    "attach, watch": "they are interactive, and do not end",
    "compose, system dial-stdio": "they are other front ends to operations that are steps",
    "backup fetch": "`restore --from NUMBER`, which is a step, does the same download",
    "backup disable": "it stops the schedule, and runs start their backups by command",
    "backup passphrase": "it changes no data, and deriving the keys costs several CPU seconds",
    "image load": "it only adds images",
    "volume create, network create, network rm, secret create, secret rm": "the app uses no external resources",
    "app rm": "it is `down -v`, and deletes the snapshots that later steps restore",
    "snapshot prune": "it only gives up copies that no service uses",
    "node label": "the app has no placement constraints",
    "tenant create, tenant update, tenant lock, tenant unlock, tenant rm": "the app has a bind mount, so it cannot belong to a tenant",
    "sandbox env": "it only creates a token",
    "token rm, ca revoke, user revoke, dashboard": "they change users' access, and the operator uses the nodes' local sockets",
    "sso set, sso allow, sso rm, sso disable": "they need a provider, and the operator uses the nodes' local sockets",
    "context create, context use, context rm, context export, context import": "they configure remote clients",
    "source key": "it only creates or replaces keys, and the app has no encrypted files",
    "webhook add, webhook create, webhook rm, silence add, silence rm": "they change nothing that the app's clients see",
}
