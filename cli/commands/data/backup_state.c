// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "backup_commands.h"
#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/atomic_file.h"
#include "cli/output/prompt.h"
#include "cli/output/render.h"
#include "proto/base/fd.h"
#include "proto/base/str.h"
#include "proto/identity/age.h"

static const struct usage usage = {
    .line = "backup state [OPTIONS] FILE",
    .summary = "Save the cluster state to FILE (- for stdout): apps and their revisions,\n"
               "secrets, networks, nodes, tenants and the CA key. Images and volume data are not\n"
               "included. Anyone who can read the file can become an administrator, so it is\n"
               "encrypted. A terminal asks for the passphrase.",
    .examples = "orlop backup state state.backup",
    .min = 1,
    .max = 1};

struct output {
    int fd;
    struct age *age; /* NULL: unencrypted */
    uint64_t size;
};

static int write_to_output_fd(void *ctx, const uint8_t *data, size_t len) {
    struct output *o = ctx;
    o->size += len;
    return fd_write_all(o->fd, data, len);
}

static int write_or_encrypt_chunk(void *ctx, const uint8_t *data, size_t len) {
    struct output *o = ctx;
    return o->age ? age_encrypt_update(o->age, data, len) : write_to_output_fd(o, data, len);
}

static int stream_state_to_output(struct client *c, const struct age_keys *who, struct output *o,
                                  struct err *err) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    int r = who ? age_encrypt_begin(who, write_to_output_fd, o, &o->age, err) : 0;
    if (!r) r = client_stream(c, ORLOP__METHOD__BACKUP, &q.base, write_or_encrypt_chunk, o, err);
    if (!r && o->age && (r = age_encrypt_finish(o->age)) < 0)
        (void) err_set(err, r, "cannot encrypt the backup");
    age_free(o->age);
    return r;
}

/* WHO has the recipients, or is NULL for no encryption. */
static int backup(struct cli *cli, const char *path, const struct age_keys *who) {
    struct client *c = NULL;
    struct err err = {0};
    struct atomic_file f = {.fd = STDOUT_FILENO};
    char size[RENDER_BYTES_MAX];
    bool to_output = str_eq(path, "-");
    if (to_output && isatty(STDOUT_FILENO))
        return args_error(&usage, "cannot write a backup to a terminal; use a file or a pipe");
    int code = client_open(cli, &c);
    if (code) return code;
    int r = to_output ? 0 : atomic_file_open(&f, path, 0600, &err);
    struct output o = {.fd = f.fd};
    if (r == 0) {
        client_catch_interrupt(c); /* so that Ctrl-C removes the partial file */
        r = stream_state_to_output(c, who, &o, &err);
        if (!to_output) r = atomic_file_end(&f, r, &err);
    }
    bool interrupted = client_interrupted(c);
    client_close(c);
    if (interrupted) return EXIT_INTERRUPTED;
    if (r < 0) return cli_fail(cli_exit_of(r), "%s", err.text);
    fprintf(to_output ? stderr : stdout, "%s: %s%s\n", path, render_bytes(o.size, size),
            who ? "" : ", not encrypted");
    return EXIT_OK;
}

struct choice {
    bool ask, unencrypted;
    const char *file;
    struct strv keys;
};

static int read_encryption_keys(const struct choice *choice, struct age_keys *ret,
                                struct passphrase *passphrase) {
    struct err err = {0};
    const bool has_method = choice->ask || choice->file || choice->keys.n;
    if (choice->unencrypted)
        return has_method ? args_error(&usage, "--unencrypted contradicts another option") : 0;
    if (!has_method && !isatty(STDIN_FILENO))
        return args_error(&usage, "the backup has all secrets and the CA key; use "
                                  "--passphrase-file, --recipient or --unencrypted");

    const bool words = choice->ask || choice->file || !has_method;
    if (words && choice->keys.n)
        return args_error(&usage, "cannot combine --recipient with a passphrase");
    for (size_t i = 0; i < choice->keys.n; i++)
        if (age_add_public_key(ret, choice->keys.v[i], &err) < 0)
            return cli_fail(EXIT_USAGE, "%s", err.text);
    if (!words) return 0;
    int r = prompt_passphrase(choice->file, true, passphrase);
    if (!r && passphrase->more_lines)
        render_message("warning: the passphrase file has several lines; only the first is used");
    ret->passphrase = passphrase->text;
    return r;
}

int backup_state(struct cli *cli, int argc, char **argv) {
    struct choice choice = {0};
    const struct opt opts[] = {
        {0, "encrypt", NULL, OPT_FLAG, &choice.ask, "prompt for a passphrase, even in a pipeline"},
        {0, "unencrypted", NULL, OPT_FLAG, &choice.unencrypted, "write the secrets in clear text"},
        {0, "passphrase-file", "FILE", OPT_TEXT, &choice.file,
         "encrypt with the passphrase on this file's first line (- for stdin)"},
        {0, "recipient", "KEY", OPT_LIST, &choice.keys,
         "encrypt to an age public key, age1... (repeatable)"},
        {0}};
    auto_args struct args args = {0};
    struct age_keys who = {0};
    auto_passphrase struct passphrase passphrase = {0};
    int r = args_parse(cli, &usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    r = read_encryption_keys(&choice, &who, &passphrase);
    if (!r) r = backup(cli, args.operands[0], who.passphrase || who.n_keys ? &who : NULL);
    strv_fini(&choice.keys);
    return r;
}
