// SPDX-License-Identifier: Apache-2.0
#include <stdio.h>

#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/duration.h"
#include "cli/output/render.h"
#include "team.pb-c.h"

static const struct usage ls_usage = {
    .line = "user ls [OPTIONS]",
    .summary = "List the valid certificates, tokens and dashboard sessions of each user."};
static const struct usage revoke_usage = {
    .line = "user revoke [OPTIONS] NAME",
    .summary = "Revoke all certificates, tokens and dashboard sessions of a user, and close their\n"
               "connections. Then list the access that Orlop cannot revoke.",
    .min = 1,
    .max = 1};

static json_t *flatten_user_credentials(json_t *users) {
    json_t *rows = need(json_array()), *user;
    size_t i;
    json_array_foreach(users, i, user)
        ensure(json_array_extend(rows, json_object_get(user, "credentials")) == 0);
    json_decref(users);
    return rows;
}

static json_t *show_user(json_t *value, const struct field_of *) {
    return json_string_length(value) ? json_incref(value) : need(json_string("(no owner)"));
}

static const struct field fields[] = {{"Name", "user", show_user, COLUMN, "USER"},
                                      {"Kind", "kind", NULL, COLUMN, "CREDENTIAL"},
                                      {"ID", "id", NULL, COLUMN, NULL},
                                      {"Role", "role", NULL, COLUMN, NULL},
                                      {"Tenant", "tenant", NULL, COLUMN, NULL},
                                      {"App", "deploy_app", rows_operated_apps, COLUMN, NULL},
                                      {0}};

static int user_ls(struct cli *cli, int argc, char **argv) {
    const Orlop__Empty q = ORLOP__EMPTY__INIT;
    const struct list_command verb = {.usage = &ls_usage,
                                      .method = ORLOP__TEAM_METHOD__USER_LIST,
                                      .request = &q.base,
                                      .fields = fields,
                                      .sorted = true,
                                      .spread = flatten_user_credentials};
    return list_run(cli, &verb, argc, argv);
}

static void print_credential_revoke_hint(Orlop__UserCredential *m) {
    const bool is_certificate = str_eq(m->kind, "certificate");
    const char *command = !is_certificate ? "token rm" : *m->user ? "ca revoke" : "node rm";
    printf("  %s %s (%s%s%s): orlop %s %s\n", render_printable(m->kind), render_printable(m->id),
           render_printable(m->role), *m->user ? ", of " : "", render_printable(m->user), command,
           m->id);
}

static void print_revocation(const char *user, const Orlop__UserRevocation *m) {
    for (size_t i = 0; i < m->n_revoked; i++)
        printf("revoked %s %s\n", render_printable(m->revoked[i]->kind),
               render_printable(m->revoked[i]->id));
    if (m->revoked_count > m->n_revoked)
        printf("revoked %zu more\n", m->revoked_count - m->n_revoked);
    if (m->n_given) printf("\nStill valid, but created by %s, who may have a copy:\n", user);
    for (size_t i = 0; i < m->n_given; i++) print_credential_revoke_hint(m->given[i]);
    if (m->given_count > m->n_given)
        printf("  and %zu more; run this command again to see them\n", m->given_count - m->n_given);
    if (m->unowned_tokens)
        printf("\nTokens without an owner: %u; see 'orlop user ls'.\n", m->unowned_tokens);
    printf("\nOrlop cannot revoke these; check whether %s has any:\n"
           "  SSH keys and accounts on the nodes, which SSH contexts use\n"
           "  push access to the repositories in 'orlop source ls'\n"
           "  an age key among the recipients of SOPS files: remove it, and change those secrets\n"
           "  known secrets: the apps' passwords, registry logins, the backup passphrase\n"
           "  after root access to a scheduler, the cluster's CA: 'orlop ca rotate' replaces it\n",
           user);
}

/* A silence outlives its author's access, and may hide problems for weeks. */
static int print_silences_of_user(struct client *c, struct arena *a, const char *user) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    Orlop__SilenceList *list;
    char stamp[DURATION_STAMP_MAX];
    int r = client_call(c, ORLOP__TEAM_METHOD__SILENCE_LIST, &q, a, &list);
    for (size_t i = 0, n = 0; !r && i < list->n_silences; i++) {
        Orlop__Silence *m = list->silences[i];
        if (!str_eq(m->user, user)) continue;
        if (!n++) printf("\nSilences that %s added are still in force:\n", user);
        printf("  until %.19sZ: orlop silence rm %s\n",
               duration_stamp(m->until_unix_ms * 1000000, stamp), render_printable(m->id));
    }
    return r;
}

static int user_revoke(struct cli *cli, int argc, char **argv) {
    Orlop__UserRevokeRequest q = ORLOP__USER_REVOKE_REQUEST__INIT;
    const char *format = NULL;
    const struct opt opts[] = {{0, "format", "table|json", OPT_TEXT, &format, "output format"},
                               {0}};
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__UserRevocation *response;
    bool json;
    int r = args_parse(cli, &revoke_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    q.name = args.operands[0];
    r = args_format(&revoke_usage, format, &json);
    if (!r) r = client_open(cli, &c);
    if (!r) r = client_call_write(c, ORLOP__TEAM_METHOD__USER_REVOKE, &q, &a, &response);
    if (r) return r;
    if (json) return render_json(render_json_of(&response->base));
    print_revocation(q.name, response);
    if (print_silences_of_user(c, &a, q.name)) /* the user may have revoked their own access */
        printf("\nThe revocation succeeded. Look for silences of %s in 'orlop silence ls'.\n",
               q.name);
    return 0;
}

static const struct cli_command verbs[] = {{"ls", "list users and their credentials", user_ls},
                                           {"revoke", "revoke all access of a user", user_revoke},
                                           {0}};

int cmd_user(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, verbs);
}
