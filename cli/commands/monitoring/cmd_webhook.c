// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "proto/base/mem.h"
#include "proto/base/text.h"
#include "proto/codec/base64.h"
#include "proto/platform/os.h"

#define SECRET_PREFIX "whsec_"
enum { WEBHOOK_KEY_BYTES = 32, WEBHOOK_LINE_MAX = 4096 };

static const struct usage add_usage = {
    .line = "webhook add [OPTIONS] NAME URL|-",
    .summary = "Send events to URL, signed with a secret that is shown only once. If the URL\n"
               "contains a password, pass - to read it from stdin. Slack and Discord get a chat\n"
               "message instead: by default for each problem and each finished update.",
    .examples = "orlop webhook add pager https://hooks.example.org/orlop --kind node.down",
    .min = 2,
    .max = 2};
static const struct usage ls_usage = {
    .line = "webhook ls [OPTIONS]",
    .summary = "List webhooks and their last delivery result. Counters reset when the leader\n"
               "changes."};
static const struct usage rm_usage = {.line = "webhook rm NAME...",
                                      .summary = "Remove webhooks and discard their queued events.",
                                      .min = 1,
                                      .max = -1};

static int read_line(const char *path, char **ret) {
    bool in = str_eq(path, "-");
    struct err err = {0};
    if (text_read(path, WEBHOOK_LINE_MAX, TEXT_STRICT, ret, &err) < 0)
        return cli_fail(EXIT_USAGE, "read %s: %s", in ? "the standard input" : path, err.text);
    (*ret)[strcspn(*ret, "\r\n")] = '\0';
    return 0;
}

/* RET->data must have space for WEBHOOK_LINE_MAX bytes. */
static int read_secret(const char *path, ProtobufCBinaryData *ret) {
    auto_free char *line = NULL;
    int r = read_line(path, &line);
    if (r) return r;
    const char *text = line + (str_starts(line, SECRET_PREFIX) ? strlen(SECRET_PREFIX) : 0);
    const ssize_t n =
        base64_decode(text, strlen(text), BASE64_WRAPPED, ret->data, WEBHOOK_LINE_MAX);
    bool readable = text != line && n > 0;
    explicit_bzero(line, strlen(line));
    if (!readable)
        return cli_fail(EXIT_USAGE, "invalid secret in %s: expected " SECRET_PREFIX " and Base64",
                        path);
    ret->len = (size_t) n;
    return 0;
}

static void print_secret(const ProtobufCBinaryData *key) {
    char text[BASE64_SIZE(WEBHOOK_KEY_BYTES)];
    printf(SECRET_PREFIX "%s\n", base64_encode(key->data, key->len, 0, text));
    explicit_bzero(text, sizeof text);
}

static const char *format_of_url(const char *url) {
    if (str_starts(url, "https://hooks.slack.com/services/")) return "slack";
    if (!str_starts(url, "https://discord.com/api/") &&
        !str_starts(url, "https://discordapp.com/api/"))
        return "standard";
    return str_ends(url, "/slack") ? "slack" : "discord";
}

/* Without a filter, every container start would post to the channel. */
static int set_payload_format_and_kinds(Orlop__StoredWebhook *w, const char *format) {
    static const char slack[] = "slack", discord[] = "discord";
    static const char problems[] = "problem.*", updates[] = "service.update";
    static const char *chat_kinds[] = {problems, updates};
    if (!format) format = format_of_url(w->url);
    if (str_eq(format, "standard")) return 0;
    if (!str_eq(format, slack) && !str_eq(format, discord))
        return args_error(&add_usage, "--payload: '%s' is not standard, slack or discord", format);
    w->format = str_eq(format, slack) ? slack : discord;
    if (w->n_kinds) return 0;
    w->kinds = chat_kinds;
    w->n_kinds = array_len(chat_kinds);
    return 0;
}

static int add_webhook(struct cli *cli, Orlop__StoredWebhook *w) {
    Orlop__WebhookAddRequest q = ORLOP__WEBHOOK_ADD_REQUEST__INIT;
    auto_client struct client *c = NULL;
    int r = client_open(cli, &c);
    if (r) return r;
    q.webhook = w;
    return client_write(c, ORLOP__METHOD__WEBHOOK_ADD, &q);
}

static int webhook_add(struct cli *cli, int argc, char **argv) {
    Orlop__StoredWebhook w = ORLOP__STORED_WEBHOOK__INIT;
    uint8_t key[WEBHOOK_LINE_MAX];
    struct strv kinds = {0};
    const char *secret_file = NULL, *format = NULL;
    auto_free char *url = NULL;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "kind", "KIND", OPT_LIST, &kinds,
         "send only these event kinds: node.down, 'task.*' (repeatable)"},
        {0, "app", "APP", OPT_TEXT, &w.app,
         "send only this app's events; TENANT@APP, or TENANT@ for a whole tenant"},
        {0, "payload", "FORMAT", OPT_TEXT, &format,
         "standard, slack or discord (default: detected from the URL)"},
        {0, "secret-file", "FILE", OPT_TEXT, &secret_file,
         "read the signing secret from this file instead of generating one"},
        {0}};
    int r = args_parse(cli, &add_usage, opts, false, argc, argv, &args);
    if (r) {
        strv_fini(&kinds);
        return args_exit(r);
    }
    w.name = args.operands[0];
    w.kinds = kinds.v;
    w.n_kinds = kinds.n;
    w.secret = (ProtobufCBinaryData){WEBHOOK_KEY_BYTES, key};
    ensure(os_random(key, WEBHOOK_KEY_BYTES) == 0);
    if (str_eq(args.operands[1], "-")) r = read_line("-", &url);
    w.url = url ? url : args.operands[1];
    if (!r) r = set_payload_format_and_kinds(&w, format);
    if (!r && secret_file) r = read_secret(secret_file, &w.secret);
    if (!r) r = add_webhook(cli, &w);
    if (!r && !secret_file && !*w.format) print_secret(&w.secret);
    explicit_bzero(key, sizeof key);
    strv_fini(&kinds);
    return r;
}

static json_t *show_kinds(json_t *value, const struct field_of *of) {
    return json_array_size(value) ? rows_format_first_item(value, of) : need(json_string("all"));
}

static const struct field fields[] = {{"Name", "name", NULL, COLUMN, NULL},
                                      {"Host", "host", NULL, COLUMN, NULL},
                                      {"Kinds", "kinds", show_kinds, COLUMN, NULL},
                                      {"App", "app", NULL, COLUMN, NULL},
                                      {"Delivered", "delivered", NULL, COLUMN, NULL},
                                      {"Waiting", "waiting", NULL, COLUMN, NULL},
                                      {"Dropped", "dropped", NULL, COLUMN, NULL},
                                      {"LastAttempt", "last_unix_ms", rows_age, COLUMN, NULL},
                                      {"Result", "last_result", NULL, COLUMN, NULL},
                                      {"Payload", "format", NULL, COLUMN_NONE, NULL},
                                      {"CreatedAt", "created_unix_ms", rows_age, COLUMN_NONE, NULL},
                                      {0}};

static int webhook_ls(struct cli *cli, int argc, char **argv) {
    const Orlop__Empty q = ORLOP__EMPTY__INIT;
    const struct list_command verb = {.usage = &ls_usage,
                                      .method = ORLOP__METHOD__WEBHOOK_LIST,
                                      .request = &q.base,
                                      .fields = fields,
                                      .sorted = true};
    return list_run(cli, &verb, argc, argv);
}

static int webhook_rm(struct cli *cli, int argc, char **argv) {
    Orlop__WebhookRemoveRequest q = ORLOP__WEBHOOK_REMOVE_REQUEST__INIT;
    struct remove_command rm = {ORLOP__METHOD__WEBHOOK_REMOVE, &q.base, &q.name};
    return remove_run(cli, &rm_usage, &rm, argc, argv);
}

static const struct cli_command verbs[] = {
    {"add", "send events to a URL", webhook_add},
    {"create", "the same as add", webhook_add},
    {"ls", "list webhooks and their last results", webhook_ls},
    {"rm", "remove webhooks", webhook_rm},
    {0}};

int cmd_webhook(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, verbs);
}
