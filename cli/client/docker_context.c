// SPDX-License-Identifier: Apache-2.0
#include "docker_context.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "proto/base/fd.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"
#include "proto/base/text.h"
#include "proto/identity/cert.h"

static const char export_marker[] = "written by 'orlop context export'";

/* PART: "meta" or "tls". */
static char *docker_context_path(const char *name, const char *part, const char *rest) {
    const char *own = getenv("DOCKER_CONFIG"), *home = getenv("HOME");
    unsigned char hash[SHA256_DIGEST_LENGTH];
    char hex[2 * sizeof hash + 1];
    ensure(SHA256((const unsigned char *) name, strlen(name), hash) != NULL);
    hex_encode(hash, sizeof hash, hex);
    if (!str_empty(own)) return need(mem_printf("%s/contexts/%s/%s%s", own, part, hex, rest));
    return need(mem_printf("%s/.docker/contexts/%s/%s%s", home ? home : "/root", part, hex, rest));
}

/* Reads OUTER.INNER[.LAST] from the context's meta.json. Returns NULL if the context does not
 * exist, and "" if the field is missing. */
static char *read_meta(const char *name, const char *outer, const char *inner, const char *last) {
    auto_free char *path = docker_context_path(name, "meta", "/meta.json");
    if (access(path, F_OK) < 0) return NULL;
    json_auto_t *meta = json_load_file(path, 0, NULL);
    const json_t *at = json_object_get(json_object_get(meta, outer), inner);
    const char *text = json_string_value(last ? json_object_get(at, last) : at);
    char *ret = need(mem_strdup(text ? text : ""));
    return ret;
}

static int link_certificates(const char *name, const char *from) {
    static const char *const files[][2] = {
        {"ca.pem", "ca.pem"}, {"cert.pem", "node.pem"}, {"key.pem", "node.pem"}};
    auto_free char *dir = docker_context_path(name, "tls", "/docker"),
                   *whole = realpath(from, NULL);
    int r = whole ? fd_mkdirs(AT_FDCWD, dir, 0700) : -errno;
    for (size_t i = 0; i < array_len(files) && r == 0; i++) {
        auto_free char *link = need(mem_printf("%s/%s", dir, files[i][0])),
                       *to = need(mem_printf("%s/%s", whole, files[i][1]));
        if (symlink(to, link) < 0) r = -errno;
    }
    return r;
}

int docker_context_write(const char *name, const char *host, const char *certificates,
                         struct err *err) {
    auto_free char *before = read_meta(name, "Metadata", "Description", NULL),
                   *dir = docker_context_path(name, "meta", ""),
                   *file = docker_context_path(name, "meta", "/meta.json"),
                   *tls = docker_context_path(name, "tls", "");
    if (before && !str_eq(before, export_marker))
        return err_say(err, -EEXIST, "Docker has a context %s already: name another with --as",
                       name);
    json_t *meta =
        need(json_pack("{s:s, s:{s:s}, s:{s:{s:s, s:b}}}", "Name", name, "Metadata", "Description",
                       export_marker, "Endpoints", "docker", "Host", host, "SkipTLSVerify", 0));
    auto_free char *text = need(json_dumps(meta, JSON_COMPACT));
    json_decref(meta);
    int r = fd_remove_tree(AT_FDCWD, tls);
    if (r == 0 && certificates) r = link_certificates(name, certificates);
    if (r == 0) r = fd_mkdirs(AT_FDCWD, dir, 0700);
    if (r == 0) r = fd_replace_file(AT_FDCWD, file, text, strlen(text), 0644);
    return r < 0 ? err_set(err, r, "cannot write Docker's context %s", name) : 0;
}

int docker_context_read(const char *name, struct docker_context *ret, struct err *err) {
    const struct {
        const char *file;
        char **text;
    } parts[] = {{"/docker/ca.pem", &ret->cas},
                 {"/docker/cert.pem", &ret->cert},
                 {"/docker/key.pem", &ret->key}};
    auto_free char *host = read_meta(name, "Endpoints", "docker", "Host");
    *ret = (struct docker_context){0};
    if (!host) return err_say(err, -ENOENT, "Docker has no context %s", name);
    if (!str_starts(host, "tcp://"))
        return err_say(err, -EINVAL, "Docker's context %s is not a TCP endpoint: '%.200s'", name,
                       host);
    ret->host = need(mem_strdup(host + strlen("tcp://")));
    for (size_t i = 0; i < array_len(parts); i++) {
        auto_free char *path = docker_context_path(name, "tls", parts[i].file);
        int r = text_read(path, (size_t) CERT_PEM_MAX * 8, TEXT_KEEP_INVALID, parts[i].text, err);
        if (r < 0)
            return err_wrap(err, r, "cannot read the certificates of Docker's context %s", name);
    }
    return 0;
}

void docker_context_fini(struct docker_context *c) {
    mem_free(c->host);
    mem_free(c->cas);
    mem_free(c->cert);
    cert_wipe_and_free_key(c->key);
}
