// SPDX-License-Identifier: Apache-2.0
#include <ctype.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/quantity.h"
#include "cli/core/ssh_files.h"
#include "cli/images/image_pull.h"
#include "cli/output/prompt.h"
#include "cli/output/render.h"
#include "env_import.h"
#include "proto/base/mem.h"
#include "proto/base/text.h"
#include "proto/validate/source_settings.h"
#include "proto/validate/source_status.h"
#include "source_commands.h"

static const struct usage usage = {
    .line = "source add [OPTIONS] APP URL",
    .may_harm = true,
    .summary =
        "Deploy APP from a Git repository, now and after every push. Anyone who can push gets\n"
        "the rights of a deploy token. Waits for the first commit to be written; if that\n"
        "fails, the source stays and reports the problem.",
    .examples = "orlop source add shop git@github.com:acme/shop.git --ssh-key deploy_key\n"
                "orlop source add shop https://git.example.org/acme/shop.git --token - --build",
    .min = 2,
    .max = 2};

static int prompt_for_token(struct arena *a, const char **ret) {
    char *typed = NULL;
    const int r = prompt_line("Access token: ", true, "a file", &typed);
    if (r) return r;
    *ret = need(arena_strdup(a, typed));
    prompt_free_secret(typed);
    return **ret ? 0 : cli_fail(EXIT_USAGE, "the token is empty");
}

/* Such files are often pasted or saved on Windows. ssh needs a key with LF, and with one at its end. */
static int read_credential(const char *path, bool one_line, struct arena *a, const char **ret) {
    auto_free char *text = NULL;
    struct err err = {0};
    size_t len = 0;
    if (!path) return 0;
    if (one_line && str_eq(path, "-") && isatty(STDIN_FILENO)) return prompt_for_token(a, ret);
    int r = text_read(path, SOURCE_CREDENTIAL_MAX, TEXT_STRICT, &text, &err);
    /* The name is not repeated, since it may be a token that was passed by mistake. */
    if (r < 0 && one_line)
        return cli_fail(EXIT_USAGE, "a token option takes a file, or - for the standard input: %s",
                        err.text);
    if (r < 0) return cli_fail(EXIT_USAGE, "cannot read %s: %s", path, err.text);
    const size_t n = strlen(text);
    char *to = need(arena_alloc(a, n + 2));
    *ret = to;
    for (const char *c = text + strspn(text, " \t\r\n"); *c; c++)
        if (*c != '\r') to[len++] = *c;
    while (len && isspace((unsigned char) to[len - 1])) to[--len] = '\0';
    explicit_bzero(text, n);
    if (!len) return cli_fail(EXIT_USAGE, "%s is empty", one_line ? "the token" : path);
    if (!one_line) to[len] = '\n';
    return 0;
}

static int read_ssh_file(const char *path, const char *(*repair)(const char *text, struct buf *ret),
                         struct arena *a, const char **ret) {
    const int r = read_credential(path, false, a, ret);
    if (r || !path) return r;

    struct buf text;
    buf_init(&text, (size_t) 2 * SOURCE_CREDENTIAL_MAX);
    const char *defect = repair(*ret, &text);
    if (!defect) *ret = need(arena_strdup(a, buf_str(&text)));
    buf_fini(&text);
    return defect ? cli_fail(EXIT_USAGE, "%s %s", path, defect) : 0;
}

static int read_ca(const char *path, struct arena *a, const char **ret) {
    const int r = read_credential(path, false, a, ret);
    if (r || !path || strstr(*ret, "CERTIFICATE-----")) return r;
    return cli_fail(EXIT_USAGE, "%s is not a certificate in PEM format", path);
}

static int read_registry_logins(const struct strv *registries, struct arena *a,
                                Orlop__SourceCredentials *to) {
    struct registry_auths auths;
    struct err err = {0};
    int r = 0;
    if (!registries->n) return 0;
    if (registry_auths_open(&auths, &err) < 0) return cli_fail(EXIT_FAILED, "%s", err.text);
    to->logins = need(arena_alloc(a, registries->n * sizeof *to->logins));
    for (size_t i = 0; !r && i < registries->n; i++) {
        const char *given = registries->v[i], *scheme_end = strstr(given, "://");
        const char *name = scheme_end ? scheme_end + strlen("://") : given;
        /* Credentials are looked up by image name. Without a host, that would select Docker Hub's. */
        const bool has_host = strcspn(name, ".:") < strcspn(name, "/") || str_eq(name, "localhost");
        auto_free char *image = need(mem_printf("%s%sany", name, str_ends(name, "/") ? "" : "/"));
        Orlop__RegistryLogin *login = has_host ? image_find_registry_login(&auths, image, a) : NULL;
        if (login)
            to->logins[to->n_logins++] = login;
        else if (has_host)
            r = cli_fail(EXIT_USAGE, "no credentials for %s; run 'orlop login %s' first", name,
                         name);
        else
            r = args_error(&usage, "--registry: '%s' is not a host such as docker.io", given);
    }
    registry_auths_close(&auths);
    return r;
}

static void warn_of_risks(const Orlop__SourceSettings *m, const Orlop__SourceCredentials *secrets) {
    if (m->allow_build)
        render_message(
            "orlop: warning: builds run as root on a scheduler's node, so anyone who can push "
            "to this repository can take over the cluster; --build needs no root");
    if (*secrets->token && str_starts(m->url, "http://"))
        render_message("orlop: warning: the token is sent without encryption; prefer https://");
    if (*secrets->status_token && str_starts(*m->status_api ? m->status_api : m->url, "http://"))
        render_message("orlop: warning: the status token is sent without encryption");
}

static bool is_paused(struct client *c, const char *app) {
    Orlop__SourceListRequest q = ORLOP__SOURCE_LIST_REQUEST__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__SourceList *m = NULL;
    q.app = app;
    const int r = client_try(c, ORLOP__SOURCE_METHOD__SOURCE_LIST, &q, &a, &m, NULL);
    return r == 0 && m->n_sources && str_eq(m->sources[0]->state, "paused");
}

/* The variables come first, because the source deploys at once. *RET_OUTDATED: its last run had other ones. */
static int store_variables(struct client *c, const Orlop__SourceAddRequest *add,
                           Orlop__VariableChangeRequest *change, bool *ret_outdated) {
    Orlop__SourceListRequest list = ORLOP__SOURCE_LIST_REQUEST__INIT;
    Orlop__VariableRequest read = ORLOP__VARIABLE_REQUEST__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__SourceList *old;
    const Orlop__AppVariables *stored;
    list.app = read.app = change->app = add->settings->app;
    int r = client_call(c, ORLOP__SOURCE_METHOD__SOURCE_LIST, &list, &a, &old);
    if (r) return r;
    if (old->n_sources && !add->replace) return 0; /* the scheduler will refuse the source */

    r = client_write(c, ORLOP__VARIABLE_METHOD__VARIABLE_CHANGE, change);
    if (!r) r = client_call(c, ORLOP__VARIABLE_METHOD__VARIABLE_VALUES, &read, &a, &stored);
    const Orlop__SourceRun *last = old->n_sources ? old->sources[0]->last : NULL;
    *ret_outdated = !r && last && last->variables_idx != stored->changed_idx;
    return r;
}

static void keep_connection(void *client) {
    (void) client_wait(client, 0);
}

static int sync_and_offer_approval(struct client *c, Orlop__SourceSyncRequest *q) {
    enum { IDLE_MS = 1000 };
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__SourceInfo *m;
    int r = client_call(c, ORLOP__SOURCE_METHOD__SOURCE_SYNC, q, &a, &m);
    if (r) return r;

    r = source_report_sync(m);
    const bool needs_only_approval =
        r == EXIT_MANIFEST && m->last->needs_approval && m->last->n_errors == 1;
    if (!needs_only_approval || !isatty(STDIN_FILENO) || !isatty(STDERR_FILENO)) return r;

    render_message("You can approve commit %.7s now.", m->last->commit->id);
    if (prompt_confirm(keep_connection, c, IDLE_MS)) return r;
    q->approve = m->last->commit->id;
    return source_sync_and_report(c, q);
}

static int add_source_and_sync(struct cli *cli, Orlop__SourceAddRequest *q, bool waits,
                               uint32_t timeout_s) {
    Orlop__SourceSyncRequest sync = ORLOP__SOURCE_SYNC_REQUEST__INIT;
    Orlop__VariableChangeRequest variables = ORLOP__VARIABLE_CHANGE_REQUEST__INIT;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct err why = {0};
    bool is_outdated = false;
    if (source_settings_check(q->settings, q->credentials, &why) < 0 ||
        source_status_check(q->settings, q->credentials, &why) < 0)
        return args_error(&usage, "%s", why.text);
    const struct strv *env_files = &cli->project.env_files;
    int r = env_files->n ? env_import_files(env_files, &a, &variables) : 0;
    if (!r) r = client_open(cli, &c);
    if (!r && variables.n_set) r = store_variables(c, q, &variables, &is_outdated);
    if (!r) r = client_write(c, ORLOP__SOURCE_METHOD__SOURCE_ADD, q);
    if (r) return r;
    warn_of_risks(q->settings, q->credentials);
    sync.app = q->settings->app;
    sync.timeout_seconds = timeout_s;
    sync.redeploy = is_outdated;
    if (q->replace && is_paused(c, sync.app)) {
        render_message("The settings are saved. 'orlop source resume %s' ends the pause.",
                       sync.app);
        return 0;
    }
    return waits ? sync_and_offer_approval(c, &sync) : 0;
}

int source_add(struct cli *cli, int argc, char **argv) {
    Orlop__SourceAddRequest q = ORLOP__SOURCE_ADD_REQUEST__INIT;
    Orlop__SourceSettings m = ORLOP__SOURCE_SETTINGS__INIT;
    Orlop__SourceCredentials secrets = ORLOP__SOURCE_CREDENTIALS__INIT;
    const char *key = NULL, *token = NULL, *hosts = NULL, *ca = NULL, *size = NULL;
    const char *status_token = NULL;
    uint32_t timeout_s = 0;
    Orlop__BuildPermission build = ORLOP__BUILD_PERMISSION__INIT;
    bool builds = false, allow_build = false, promote_only = false, replace = false, detach = false;
    auto_strv struct strv files = {0}, profiles = {0}, registries = {0}, base_images = {0};
    auto_args struct args args = {0};
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    m.every_seconds = SOURCE_EVERY_DEFAULT_S;
    uint32_t image_wait_s = UINT32_MAX;
    const struct opt opts[] = {
        {0, "ref", "REF", OPT_TEXT, &m.ref, "a branch or tag (default: the default branch)"},
        {0, "path", "DIR", OPT_TEXT, &m.path, "the project's directory in the repository"},
        {'f', "file", "FILE", OPT_LIST, &files, "a Compose file, relative to that (repeatable)"},
        {0, "profile", "NAME", OPT_LIST, &profiles, "a profile to enable (repeatable)"},
        {0, "env-file", "FILE", OPT_LIST, &cli->project.env_files,
         "store the variables of this local file (repeatable)"},
        {0, "sops-values", "HOW", OPT_TEXT, &m.sops_values,
         "read encrypted env files as 'compose' does, or 'literal'"},
        {0, "every", "TIME", OPT_SECONDS, &m.every_seconds, "how often to poll (default 1m)"},
        {0, "ssh-key", "FILE", OPT_TEXT, &key, "a private deploy key without a passphrase"},
        {0, "known-hosts", "FILE", OPT_TEXT, &hosts,
         "the server's host keys (default: trust the first)"},
        {0, "token", "FILE|-", OPT_TEXT, &token, "read an access token for HTTPS"},
        {0, "token-user", "NAME", OPT_TEXT, &secrets.token_user,
         "its user, if the server needs one"},
        {0, "ca", "FILE", OPT_TEXT, &ca, "trust this CA instead of the system's"},
        {0, "status", "PROVIDER", OPT_TEXT, &m.status_provider,
         "report commit statuses to github, gitlab or gitea"},
        {0, "status-token", "FILE|-", OPT_TEXT, &status_token, "read the access token for them"},
        {0, "status-api", "URL", OPT_TEXT, &m.status_api,
         "the provider's API (default: derived from the repository's URL)"},
        {0, "registry", "HOST", OPT_LIST, &registries,
         "store your login for this registry (repeatable)"},
        {0, "build", NULL, OPT_FLAG, &builds, "build images, without root"},
        {0, "base-image", "NAME", OPT_LIST, &base_images,
         "a built or imported image that those builds may use (repeatable)"},
        {0, "allow-build", NULL, OPT_FLAG, &allow_build,
         "build images as root, so push access becomes root access to the cluster"},
        {0, "wait-for-images", "TIME", OPT_SECONDS, &image_wait_s,
         "wait this long for images with the commit's label; 0: deploy old images"},
        {0, "promote-only", NULL, OPT_FLAG, &promote_only,
         "deploy only what 'orlop promote' gives the app"},
        {0, "max-size", "SIZE", OPT_TEXT, &size,
         "memory for the download and checkout (default 512m)"},
        {0, "replace", NULL, OPT_FLAG, &replace, "replace all settings of the app's source"},
        {'d', "detach", NULL, OPT_FLAG, &detach, "do not wait for the first deployment"},
        {0, "wait-timeout", "TIME", OPT_SECONDS, &timeout_s, "maximum time to wait"},
        {0}};
    int r = args_parse(cli, &usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    m.allow_old_images = !image_wait_s;
    if (image_wait_s != UINT32_MAX) m.image_wait_seconds = image_wait_s;
    if (!m.every_seconds) return args_error(&usage, "--every must be at least 1s");
    if (size && (quantity_bytes(size, &m.max_bytes) < 0 || !m.max_bytes))
        return args_error(&usage, "--max-size: '%s' is not a size such as 2g", size);
    if (base_images.n && !builds) return args_error(&usage, "--base-image needs --build");
    build.base_images = base_images.v, build.n_base_images = base_images.n;
    if (builds) m.build = &build;
    m.app = args.operands[0];
    m.url = args.operands[1];
    m.files = files.v, m.n_files = files.n;
    m.profiles = profiles.v, m.n_profiles = profiles.n;
    m.allow_build = allow_build;
    m.promote_only = promote_only;
    q.settings = &m;
    q.credentials = &secrets;
    q.replace = replace;
    /* Each of them reports its own defect. */
    const int codes[] = {read_ssh_file(key, ssh_files_read_private_key, &a, &secrets.ssh_key),
                         read_ssh_file(hosts, ssh_files_read_known_hosts, &a, &secrets.known_hosts),
                         read_credential(token, true, &a, &secrets.token),
                         read_credential(status_token, true, &a, &secrets.status_token),
                         read_ca(ca, &a, &secrets.ca),
                         read_registry_logins(&registries, &a, &secrets)};
    for (size_t i = 0; !r && i < array_len(codes); i++) r = codes[i];
    return r ? r : add_source_and_sync(cli, &q, !detach, timeout_s);
}
