// SPDX-License-Identifier: Apache-2.0
/* The format is PREFIX and, in Base64, the JSON object {"cas": PEM, "identity": PEM, "schedulers": [ADDRESS...]}. */
#include "deploy_token.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>

#include "cli/core/cli.h"
#include "enroll.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/codec/base64.h"
#include "proto/identity/identity.h"
#include "proto/identity/members.h"

#define PREFIX "orlop-deploy-"

enum { SCHEDULERS_MAX = 64 };

static int add_file_to_json(json_t *to, const char *key, const char *dir, const char *file,
                            struct err *err) {
    auto_free char *path = need(mem_printf("%s/%s", dir, file)), *text = NULL;
    int r = fd_read_file(AT_FDCWD, path, DEPLOY_TOKEN_MAX / 4, &text, NULL);
    if (r == 0 && json_object_set_new(to, key, json_string(text)) < 0) r = -EILSEQ;
    return r < 0 ? err_set(err, r, "cannot read %s", path) : 0;
}

int deploy_token_export(const char *dir, char **ret, struct err *err) {
    json_auto_t *addresses = need(json_array()),
                *all = need(json_pack("{s:O}", "schedulers", addresses));
    SCOPED_ARENA(a, 1 << 20);
    const Orlop__Members *m;
    int r = members_load(dir, &a, &m, err);
    if (r == 0) r = add_file_to_json(all, "cas", dir, "ca.pem", err);
    if (r == 0) r = add_file_to_json(all, "identity", dir, "node.pem", err);
    if (r < 0) return r;
    for (size_t i = 0; i < m->n_members; i++)
        ensure(json_array_append_new(addresses, json_string(m->members[i]->address)) == 0);
    auto_free char *text = need(json_dumps(all, JSON_COMPACT));
    auto_free char *encoded = need(base64_of_text(text));
    *ret = need(mem_printf(PREFIX "%s", encoded));
    return 0;
}

static json_t *decode(const char *token) {
    const char *start = strstr(token, PREFIX);
    if (!start) return NULL;
    const char *encoded = start + strlen(PREFIX);
    const size_t n = strlen(encoded);
    auto_free char *text = need(mem_zalloc(n + 1));
    return base64_decode(encoded, n, BASE64_WRAPPED, text, n) < 0 ? NULL
                                                                  : json_loads(text, 0, NULL);
}

int deploy_token_import(const char *token, const char *dir, struct err *err) {
    json_auto_t *all = decode(token);
    const char *cas = json_string_value(json_object_get(all, "cas")),
               *pem = json_string_value(json_object_get(all, "identity"));
    const json_t *addresses = json_object_get(all, "schedulers");
    Orlop__Member members[SCHEDULERS_MAX], *list[SCHEDULERS_MAX];
    Orlop__Members m = ORLOP__MEMBERS__INIT;
    struct identity *id = NULL;
    char full[ADDRESS_MAX];
    m.members = list;
    m.n_members = json_array_size(addresses);
    bool valid = cas && pem && m.n_members && m.n_members <= SCHEDULERS_MAX &&
                 identity_new(cas, pem, pem, &id, NULL) == 0;
    identity_free(id);
    for (size_t i = 0; valid && i < m.n_members; i++) {
        orlop__member__init(list[i] = &members[i]);
        list[i]->address = json_string_value(json_array_get(addresses, i));
        valid = list[i]->address && *address_with_port(list[i]->address, full);
    }
    if (!valid)
        return err_say(err, -EINVAL,
                       "the input is not a complete deploy token; 'orlop context export --token "
                       "NAME' prints one");
    int r = fd_mkdirs(AT_FDCWD, dir, 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", dir);
    r = members_save(dir, &m, err);
    return r < 0 ? r : identity_save(dir, cas, pem, "", err);
}
