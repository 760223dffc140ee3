// SPDX-License-Identifier: Apache-2.0
/* cli/verbs/table.c - all verbs, in the order and the groups of `orlop --help`. */
#include "cli/cli.h"
#include "help.h"
#include "runtime/base/mem.h"

const struct verb cli_verbs[] = {
    {"up", "deploy the app of a Compose file, and wait until it is ready", cmd_up},
    {"down", "remove an app", cmd_down},
    {"scale", "change how many containers a service has", cmd_scale},
    {"watch", "copy changed files into running containers while you edit", cmd_watch},
    {"config", "check a Compose file, and show what it means", cmd_config},
    {"create", "make the containers of an app without starting them", cmd_create},
    {"ls", "list the running apps and their Compose files", cmd_ls},
    {"app", "list apps, show their history, roll one back", cmd_app},
    {"job", "list scheduled jobs and their runs, or run one now", cmd_job},
    {"snapshot", "keep an app's data as it is now, to go back to", cmd_snapshot},
    {"clone", "run a copy of an app beside it, with its data", cmd_clone},
    {"move", "move a service to another node, with its volumes", cmd_move},
    {"route", "list the host names that lead to services; name the nodes that serve them",
     cmd_route},
    {"compose", "act as 'docker compose', with its output and exit codes", cmd_compose},
    {"migrate", "take an app over from Docker Compose or Swarm, with its data", cmd_migrate},

    {"ps", "list containers", cmd_ps},
    {"status", "list the current problems of the whole cluster", cmd_status},
    {"why", "explain why something does not run", cmd_why},
    {"logs", "show what containers print", cmd_logs},
    {"events", "show what happens, as it happens", cmd_events},
    {"dashboard", "print a link to the page that shows it all", cmd_dashboard},
    {"stats", "show the CPU and memory use of containers", cmd_stats},
    {"top", "list the processes in containers", cmd_top},
    {"port", "show where a container's port is published", cmd_port},
    {"inspect", "show details, as 'docker inspect' does", cmd_inspect},
    {"task", "list containers with those that were replaced; show all details", cmd_task},

    {"exec", "run a command in a running container", cmd_exec},
    {"run", "run a command in a new container of a service", cmd_run},
    {"attach", "connect to a container's main process", cmd_attach},
    {"cp", "copy files from or to a container", cmd_cp},
    {"port-forward", "reach a port of a container that is not published", cmd_port_forward},
    {"stop", "stop containers; they keep their files", cmd_stop},
    {"start", "start stopped containers", cmd_start},
    {"restart", "restart containers", cmd_restart},
    {"kill", "send a signal to containers", cmd_kill},
    {"pause", "freeze containers", cmd_pause},
    {"unpause", "let paused containers go on", cmd_unpause},
    {"wait", "wait until containers end, and print their exit codes", cmd_wait},
    {"rm", "remove stopped containers", cmd_rm},

    {"build", "build images from Dockerfiles", cmd_build},
    {"pull", "get images from their registries", cmd_pull},
    {"push", "send images to their registries", cmd_push},
    {"login", "log in to a registry", cmd_login},
    {"logout", "forget the login for a registry", cmd_logout},
    {"image", "list, import, save, tag and remove images", cmd_image},
    {"images", "list the images of an app's containers", cmd_images},
    {"commit", "make an image from a container's files", cmd_commit},
    {"export", "write a container's files as a tar", cmd_export},

    {"volume", "make, list and remove volumes", cmd_volume},
    {"volumes", "list the volumes of an app", cmd_volumes},
    {"network", "make, list and remove networks that apps share", cmd_network},
    {"secret", "make, list and remove external secrets and configs", cmd_secret},

    {"init", "make this node the first of a cluster", cmd_init},
    {"join", "add this machine to a cluster", cmd_join},
    {"node", "list, drain, label and remove nodes", cmd_node},
    {"token", "make tokens that let nodes or people in", cmd_token},
    {"context", "use a cluster from another computer", cmd_context},
    {"tenant", "share the cluster among users who do not trust each other", cmd_tenant},
    {"ca", "list, revoke and renew the cluster's certificates", cmd_ca},
    {"webhook", "have events sent to an address", cmd_webhook},
    {"backup", "save the cluster's state to a file, without volumes", cmd_backup},
    {"restore", "restore the cluster's state from a backup", cmd_restore},
    {"recover", "go on after most schedulers are lost for good", cmd_recover},
    {"sim", "ask what would happen: does an app fit, what if a rack fails", cmd_sim},

    {"dev", "start or stop Orlop without systemd, or a cluster to try out", cmd_dev},
    {"doctor", "check this machine, and say what it lacks", cmd_doctor},
    {"system", "show disk use", cmd_system},
    {"completion", "print completions for a shell, or write the man pages", cmd_completion},
    {"version", "show the version", cmd_version},
    {"help", "show a page of the manual", cmd_help},
    {0},
};

const char *help_heading(const struct verb *v) {
    static const struct {
        const char *first, *heading;
    } groups[] = {
        {"up", "apps"},
        {"ps", "looking at them"},
        {"exec", "containers"},
        {"build", "images"},
        {"volume", "volumes, networks, secrets"},
        {"init", "cluster"},
        {"dev", "this machine"},
    };
    for (size_t i = 0; i < array_len(groups); i++)
        if (str_eq(groups[i].first, v->name)) return groups[i].heading;
    return NULL;
}
