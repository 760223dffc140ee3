// SPDX-License-Identifier: Apache-2.0
/* The command table, ordered and grouped as in `orlop --help`. */
#include "cli/core/cli.h"
#include "help.h"
#include "proto/base/mem.h"

const struct cli_command cli_commands[] = {
    {"up", "deploy a Compose file and wait until the app is ready", cmd_up},
    {"ps", "list containers", cmd_ps},
    {"logs", "show container logs", cmd_logs},
    {"exec", "run a command in a running container", cmd_exec},
    {"status", "list the current problems of the whole cluster", cmd_status},
    {"why", "explain why a service is not running", cmd_why},
    {"restart", "restart containers", cmd_restart},
    {"scale", "set the number of replicas of a service", cmd_scale},
    {"down", "remove an app", cmd_down},
    {"app", "list apps, show their history, roll one back", cmd_app},
    {"backup", "back up the cluster, with its data", cmd_backup},
    {"restore", "restore an app or the cluster from a snapshot or backup", cmd_restore},

    {"watch", "copy changed files into running containers while you edit", cmd_watch},
    {"config", "validate a Compose file and print it resolved", cmd_config},
    {"create", "create an app's containers without starting them", cmd_create},
    {"ls", "list the running apps and their Compose files", cmd_ls},
    {"env", "store an app's variables in the cluster", cmd_env},
    {"source", "deploy apps from Git repositories", cmd_source},
    {"promote", "deploy the commit and images of one app to another", cmd_promote},
    {"preview", "run a branch beside an app, with a copy of its data", cmd_preview},
    {"job", "list scheduled jobs and their runs, or run one now", cmd_job},
    {"canary", "list, promote or abort canary releases", cmd_canary},
    {"snapshot", "take and manage snapshots of an app's data", cmd_snapshot},
    {"clone", "run a copy of an app, with its data", cmd_clone},
    {"move", "move a service to another node, with its volumes", cmd_move},
    {"failover", "start a service from its standby copy on another node", cmd_failover},
    {"route", "manage HTTP routes and the reverse proxy", cmd_route},
    {"compose", "act as 'docker compose', with its output and exit codes", cmd_compose},
    {"migrate", "migrate an app and its data from Docker Compose or Swarm", cmd_migrate},

    {"events", "stream events", cmd_events},
    {"dashboard", "print a login link for the web dashboard", cmd_dashboard},
    {"silence", "keep problems out of webhooks for a time", cmd_silence},
    {"syslog", "forward all logs to a syslog server", cmd_syslog},
    {"stats", "show the CPU and memory use of containers", cmd_stats},
    {"top", "list the processes in containers", cmd_top},
    {"port", "show where a container's port is published", cmd_port},
    {"inspect", "show details, as 'docker inspect' does", cmd_inspect},
    {"task", "list and inspect tasks, including replaced containers", cmd_task},

    {"run", "run a command in a new container of a service", cmd_run},
    {"attach", "connect to a container's main process", cmd_attach},
    {"cp", "copy files from or to a container", cmd_cp},
    {"port-forward", "reach a port of a container that is not published", cmd_port_forward},
    {"stop", "stop containers; they keep their files", cmd_stop},
    {"start", "start stopped containers", cmd_start},
    {"kill", "send a signal to containers", cmd_kill},
    {"pause", "pause containers", cmd_pause},
    {"unpause", "resume paused containers", cmd_unpause},
    {"wait", "wait until containers exit, and print their exit codes", cmd_wait},
    {"rm", "remove stopped containers", cmd_rm},

    {"build", "build images from Dockerfiles", cmd_build},
    {"pull", "pull images from a registry", cmd_pull},
    {"push", "push images to a registry", cmd_push},
    {"login", "log in to a registry", cmd_login},
    {"logout", "log out of a registry", cmd_logout},
    {"image", "list, import, save, tag and remove images", cmd_image},
    {"images", "list the images of an app's containers", cmd_images},
    {"commit", "create an image from a container's files", cmd_commit},
    {"export", "export a container's files as a tar archive", cmd_export},

    {"volume", "create, list and remove volumes", cmd_volume},
    {"volumes", "list the volumes of an app", cmd_volumes},
    {"data", "list all data, with its copies and backups", cmd_data},
    {"network", "create, list and remove shared networks", cmd_network},
    {"secret", "create, list and remove external secrets and configs", cmd_secret},

    {"init", "create a cluster with this node as its first scheduler", cmd_init},
    {"join", "add this machine to a cluster", cmd_join},
    {"node", "list, drain, label and remove nodes", cmd_node},
    {"token", "manage join and API tokens", cmd_token},
    {"user", "list users, and revoke all access of one", cmd_user},
    {"sso", "let people sign in through an OpenID Connect provider", cmd_sso},
    {"context", "use a cluster from another computer", cmd_context},
    {"audit", "list who changed what, and when", cmd_audit},
    {"sandbox", "run micro-VMs on demand, for E2B's SDK", cmd_sandbox},
    {"tenant", "manage tenants and their quotas", cmd_tenant},
    {"ca", "list, revoke and renew the cluster's certificates", cmd_ca},
    {"webhook", "send events to a URL", cmd_webhook},
    {"recover", "recover from a permanent loss of quorum", cmd_recover},
    {"sim", "simulate placement and node failures", cmd_sim},

    {"dev", "start or stop Orlop without systemd, or a local test cluster", cmd_dev},
    {"doctor", "check this machine's prerequisites", cmd_doctor},
    {"system", "show disk use", cmd_system},
    {"completion", "print completions for a shell, or write the man pages", cmd_completion},
    {"version", "show the version", cmd_version},
    {"help", "show a page of the manual", cmd_help},
    {0},
};

const char *help_heading(const struct cli_command *v) {
    static const struct {
        const char *first, *heading;
    } groups[] = {
        {"up", "daily use"},   {"watch", "apps"},       {"events", "monitoring"},
        {"run", "containers"}, {"build", "images"},     {"volume", "volumes, networks, secrets"},
        {"init", "cluster"},   {"dev", "this machine"},
    };
    for (size_t i = 0; i < array_len(groups); i++)
        if (str_eq(groups[i].first, v->name)) return groups[i].heading;
    return NULL;
}
