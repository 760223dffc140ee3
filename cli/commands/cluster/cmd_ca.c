// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <stdio.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/args.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"

static const struct usage ls_usage = {
    .line = "ca ls [OPTIONS]",
    .summary = "List the nodes, schedulers and users that have a cluster certificate."};
static const struct usage rotate_usage = {
    .line = "ca rotate",
    .summary = "Replace the cluster CA without downtime, and invalidate all tokens. Members get\n"
               "new certificates automatically. The old CA is trusted until all have one, or for\n"
               "90 days if some users do not connect; 'orlop ca ls' shows who still uses it.\n"
               "During a rotation, this command only lists those members."};
static const struct usage revoke_usage = {
    .line = "ca revoke NAME...",
    .summary = "Revoke user certificates, and the tokens of their users. 'orlop user revoke' also\n"
               "revokes a user's other certificates. For nodes, use 'orlop node rm'.",
    .min = 1,
    .max = -1};

static int request_and_print(struct cli *cli, uint32_t method,
                             void (*print)(const Orlop__Cluster *)) {
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    void *answer;
    int r = client_open(cli, &c);
    if (!r) r = client_call_untyped(c, method, &q.base, &a, &answer);
    if (!r) print(answer);
    return r;
}

static void print_certificate_holders(const Orlop__Cluster *m) {
    static const char *const head[] = {"NAME", "ROLE", "JOINED", "KEY", "CA"};
    struct table_out t;
    char age[RENDER_AGE_MAX];
    table_begin(&t, head, array_len(head));
    for (size_t i = 0; i < m->n_principals; i++) {
        const Orlop__PrincipalInfo *p = m->principals[i];
        table_cell(&t, "%s", p->name);
        char apps[ERR_TEXT_MAX];
        str_join(p->apps, p->n_apps, apps, sizeof apps);
        table_cell(&t, "%s%s%s%s%s", p->role, *p->tenant || *p->deploy_app || *apps ? " " : "",
                   p->tenant, p->deploy_app, apps);
        table_cell(&t, "%s", render_age(p->joined_unix_ms, age));
        table_cell(&t, "%s", p->keeps_key ? "fixed" : "open");
        table_cell(&t, "%s", p->ca);
    }
    table_print(&t);
}

static void print_json(const Orlop__Cluster *m) {
    (void) render_json(render_json_of(&m->base)); /* stdout errors are checked at exit */
}

static void print_names(const Orlop__Cluster *m) {
    for (size_t i = 0; i < m->n_principals; i++) {
        render_printable(m->principals[i]->name);
        puts(m->principals[i]->name);
    }
}

static int ca_ls(struct cli *cli, int argc, char **argv) {
    const char *format = NULL;
    bool json, quiet = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {{0, "format", "table|json", OPT_TEXT, &format, "output format"},
                               {'q', "quiet", NULL, OPT_FLAG, &quiet, "print only names"},
                               {0}};
    int r = args_parse(cli, &ls_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    r = args_format(&ls_usage, format, &json);
    return r ? r
             : request_and_print(cli, ORLOP__METHOD__CLUSTER_SHOW,
                                 quiet  ? print_names
                                 : json ? print_json
                                        : print_certificate_holders);
}

static void print_rotation(const Orlop__Cluster *m) {
    if (m->n_cas < 2) return;
    unsigned n = 0;
    printf("%s is replacing %s.", m->cas[1]->name, m->cas[0]->name);
    for (size_t i = 0; i < m->n_principals; i++)
        if (str_eq(m->principals[i]->ca, m->cas[0]->name))
            printf("%s%s", n++ ? ", " : " Still using the old CA: ", m->principals[i]->name);
    puts(n ? ".\nRunning nodes switch automatically, users with their next command. To stop "
             "waiting\n"
             "for one, run 'orlop ca revoke NAME' or 'orlop node rm NAME'."
           : "");
}

static int ca_rotate(struct cli *cli, int argc, char **argv) {
    auto_args struct args args = {0};
    int r = args_parse(cli, &rotate_usage, NULL, false, argc, argv, &args);
    if (r) return args_exit(r);
    return request_and_print(cli, ORLOP__METHOD__CA_ROTATE, print_rotation);
}

static int ca_revoke(struct cli *cli, int argc, char **argv) {
    Orlop__PrincipalRemoveRequest q = ORLOP__PRINCIPAL_REMOVE_REQUEST__INIT;
    struct remove_command rm = {ORLOP__METHOD__PRINCIPAL_REMOVE, &q.base, &q.name};
    return remove_run(cli, &revoke_usage, &rm, argc, argv);
}

static const struct cli_command verbs[] = {{"ls", "list certificate holders", ca_ls},
                                           {"revoke", "revoke a user's certificate", ca_revoke},
                                           {"rotate", "replace the CA", ca_rotate},
                                           {0}};

int cmd_ca(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, verbs);
}
