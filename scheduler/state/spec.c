// SPDX-License-Identifier: Apache-2.0
#include "spec.h"

#include <errno.h>
#include <openssl/evp.h>

#include "proto/base/mem.h"
#include "proto/base/siphash.h"
#include "proto/base/str.h"
#include "proto/model/check_bounds.h"
#include "proto/model/docker_socket.h"
#include "proto/model/shared_ns.h"
#include "proto/model/template.h"
#include "proto/model/unhashed.h"

enum { VIEW_HEAD_BYTES = 64 }; /* ids, an address, what is known of it in short */

enum { FEW_VOLUMES = 4, FEW_CONTENTS = 8 };

int spec_copy(const Orlop__App *app, uint64_t revision, struct spec **ret) {
    struct spec *p = mem_zalloc(sizeof *p);
    if (!p) return -ENOMEM;
    p->refs = 1;
    p->revision = revision;
    arena_init(&p->arena, SPEC_BUDGET_BYTES);
    auto_free uint8_t *data = pb_pack(&app->base, &p->bytes);
    if (data) p->app = arena_unpack(&p->arena, &orlop__app__descriptor, data, p->bytes);
    if (!p->app) {
        spec_unref(p);
        return -ENOMEM;
    }
    *ret = p;
    return 0;
}

struct spec *spec_ref(struct spec *p) {
    p->refs++;
    return p;
}

struct spec *spec_pin(struct spec *p) {
    p->pins++;
    return p;
}

static void free_if_unused(struct spec *p) {
    if (p->refs || p->pins) return;
    spec_unref(p->requested);
    map_fini(&p->by_name);
    map_fini(&p->volumes);
    map_fini(&p->secrets);
    map_fini(&p->configs);
    index_fini(&p->volume_names);
    arena_fini(&p->arena);
    mem_free(p);
}

void spec_unref(struct spec *p) {
    if (!p) return;
    p->refs--;
    free_if_unused(p);
}

void spec_unpin(struct spec *p) {
    if (!p) return;
    p->pins--;
    free_if_unused(p);
}

const struct spec_service *spec_find(const struct spec *p, const char *service) {
    return map_get(&p->by_name, service);
}

const Orlop__Network *spec_network(const struct spec *p, const char *key) {
    for (size_t i = 0; i < p->app->n_networks; i++)
        if (str_eq(p->app->networks[i]->key, key)) return p->app->networks[i];
    return NULL;
}

const Orlop__Volume *spec_volume(const struct spec *p, const char *key) {
    if (map_len(&p->volumes)) return map_get(&p->volumes, key);
    for (size_t i = 0; i < p->app->n_volumes; i++)
        if (str_eq(p->app->volumes[i]->key, key)) return p->app->volumes[i];
    return NULL;
}

uint64_t spec_hash_of(const char *name) {
    return siphash_with_process_key(name, strlen(name));
}

bool spec_has_volume(const struct spec *p, const char *name, uint64_t hash) {
    if (p->volume_names.n && !index_get(&p->volume_names, hash)) return false;
    for (size_t i = 0; i < p->app->n_volumes; i++)
        if (str_eq(p->app->volumes[i]->name, name)) return true;
    return false;
}

static const Orlop__Content *content(const struct map *known, Orlop__Content **list, size_t n,
                                     const char *name) {
    if (map_len(known)) return map_get(known, name);
    for (size_t i = 0; i < n; i++)
        if (str_eq(list[i]->name, name)) return list[i];
    return NULL;
}

const Orlop__Content *spec_secret(const struct spec *p, const char *name) {
    return content(&p->secrets, p->app->secrets, p->app->n_secrets, name);
}

const Orlop__Content *spec_config(const struct spec *p, const char *name) {
    return content(&p->configs, p->app->configs, p->app->n_configs, name);
}

/* --- the hash ------------------------------------------------------------------------------------
 */

static int add_message(EVP_MD_CTX *md, const ProtobufCMessage *m) {
    size_t len;
    auto_free uint8_t *data = pb_pack(m, &len);
    if (!data) return -ENOMEM;
    uint64_t head = len; /* so that two messages never read as one */
    if (!EVP_DigestUpdate(md, &head, sizeof head) || !EVP_DigestUpdate(md, data, len))
        return -ENOMEM;
    return 0;
}

/* A version of a secret or config is hashed under its key: release/content_versions.h. */
static int add_content(EVP_MD_CTX *md, const Orlop__Content *c) {
    Orlop__Content under_key = *c;
    if (*c->version_of) under_key.name = c->version_of;
    under_key.version_of = NULL;
    return add_message(md, &under_key.base);
}

/* Returns a copy of USES that refers to keys, in one allocation. NULL: out of memory. */
static Orlop__ContentUse **
uses_by_key(const struct spec *p, Orlop__ContentUse *const *uses, size_t n,
            const Orlop__Content *(*find)(const struct spec *p, const char *name)) {
    Orlop__ContentUse **list = mem_array(n + 1, sizeof *list + sizeof **list);
    for (size_t i = 0; list && i < n; i++) {
        const Orlop__Content *c = find(p, uses[i]->source);
        list[i] = (Orlop__ContentUse *) (void *) (list + n) + i;
        *list[i] = *uses[i];
        if (c && *c->version_of) list[i]->source = c->version_of;
    }
    return list;
}

static int add_uses(EVP_MD_CTX *md, const struct spec *p, const Orlop__Service *s) {
    int r = 0;
    for (size_t i = 0; i < s->n_networks && !r; i++) {
        const Orlop__Network *n = spec_network(p, s->networks[i]->network);
        if (n) r = add_message(md, &n->base);
    }
    for (size_t i = 0; i < s->n_mounts && !r; i++) {
        const Orlop__Volume *v = spec_volume(p, s->mounts[i]->source);
        if (s->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME && v) r = add_message(md, &v->base);
    }
    for (size_t i = 0; i < s->n_secrets && !r; i++) {
        const Orlop__Content *c = spec_secret(p, s->secrets[i]->source);
        if (c) r = add_content(md, c);
    }
    for (size_t i = 0; i < s->n_configs && !r; i++) {
        const Orlop__Content *c = spec_config(p, s->configs[i]->source);
        if (c) r = add_content(md, c);
    }
    return r;
}

/* Whether a dependency may be missing is nothing of a task: `up --no-deps` and `up` are the same to
 * it. */
static int add_dependencies(EVP_MD_CTX *md, const Orlop__Service *s) {
    int r = 0;
    for (size_t i = 0; i < s->n_depends_on && !r; i++) {
        Orlop__Dependency d = *s->depends_on[i];
        d.optional = false;
        r = add_message(md, &d.base);
    }
    return r;
}

/* Which ports of a range there are is a matter of how many replicas: that there is a range is the first
 * one's to say. RET has room for all. */
static size_t ports_of_task(const Orlop__Service *s, Orlop__Port *first, Orlop__Port **ret) {
    size_t n = 0;
    for (size_t i = 0; i < s->n_ports; i++) {
        if (s->ports[i]->slot > 1) continue;
        first[n] = *s->ports[i];
        if (first[n].slot) first[n].published = 0;
        ret[n] = &first[n];
        n++;
    }
    return n;
}

int spec_hash_service(const struct spec *p, struct spec_service *out) {
    Orlop__Service bare = *out->def; /* shallow: packed and dropped */
    unhashed_clear(&bare);
    bare.n_depends_on = 0; /* hashed by add_dependencies */
    auto_free Orlop__Port *ports = mem_array(bare.n_ports + 1, sizeof *ports);
    auto_free Orlop__Port **list = mem_array(bare.n_ports + 1, sizeof *list);
    auto_free Orlop__ContentUse **secrets =
        uses_by_key(p, bare.secrets, bare.n_secrets, spec_secret);
    auto_free Orlop__ContentUse **configs =
        uses_by_key(p, bare.configs, bare.n_configs, spec_config);
    if (!ports || !list || !secrets || !configs) return -ENOMEM;
    bare.secrets = secrets;
    bare.configs = configs;
    bare.n_ports = ports_of_task(out->def, ports, list);
    bare.ports = list;
    unsigned char digest[EVP_MAX_MD_SIZE];
    EVP_MD_CTX *md = EVP_MD_CTX_new();
    int r = md && EVP_DigestInit_ex(md, EVP_sha256(), NULL) ? 0 : -ENOMEM;
    if (!r) r = add_message(md, &bare.base);
    if (!r) r = add_dependencies(md, out->def);
    if (!r) r = add_uses(md, p, out->def);
    if (!r && !EVP_DigestFinal_ex(md, digest, NULL)) r = -ENOMEM;
    EVP_MD_CTX_free(md);
    static const char hex[] = "0123456789abcdef";
    for (size_t i = 0; !r && i < (SPEC_HASH_MAX - 1) / 2; i++) {
        out->hash[2 * i] = hex[digest[i] >> 4];
        out->hash[2 * i + 1] = hex[digest[i] & 15];
    }
    return r;
}

static size_t size_of(const ProtobufCMessage *m) {
    return protobuf_c_message_get_packed_size(m);
}

/* A node keeps each task unpacked, so the shortest item of a tenant's counts as a longer one. */
static size_t size_in_task(const struct spec *p, const ProtobufCMessage *m) {
    enum { ITEM_BYTES = 32 };
    return size_of(m) + (*p->app->tenant ? ITEM_BYTES * pb_count_items(m) : 0);
}

static size_t size_of_volumes(const struct spec *p, const Orlop__Service *s) {
    size_t n = 0;
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__Volume *v = spec_volume(p, s->mounts[i]->source);
        if (s->mounts[i]->kind != ORLOP__MOUNT__KIND__VOLUME || !v) continue;
        n += size_in_task(p, &v->base);
        if (*p->app->tenant && strstr(v->name, "{{")) n += CHECK_RESOURCE_NAME_MAX; /* filled in */
    }
    return n;
}

static size_t size_of_networks(const struct spec *p, const Orlop__Service *s) {
    size_t n = 0;
    for (size_t i = 0; i < s->n_networks; i++) {
        const Orlop__Network *def = spec_network(p, s->networks[i]->network);
        if (def) n += size_in_task(p, &def->base);
    }
    return n;
}

static size_t size_of_contents(const struct spec *p, const Orlop__Service *s) {
    size_t n = 0;
    for (size_t i = 0; i < s->n_secrets; i++) {
        const Orlop__Content *c = spec_secret(p, s->secrets[i]->source);
        if (c) n += size_in_task(p, &c->base);
    }
    for (size_t i = 0; i < s->n_configs; i++) {
        const Orlop__Content *c = spec_config(p, s->configs[i]->source);
        if (c) n += size_in_task(p, &c->base);
    }
    return n;
}

/* As view.c has it: once for each network. Every node sorts all aliases and links while nothing else goes on, so the
 * shortest of a tenant's counts as a long one. */
static size_t size_of_view(const struct spec *p, const Orlop__Service *s) {
    size_t each = *p->app->tenant ? 128 : 0;
    size_t names = 2 * (strlen(p->app->name) + strlen(s->name)) + VIEW_HEAD_BYTES, n = 0;
    for (size_t i = 0; i < s->n_external_links; i++)
        names += each + size_of(&s->external_links[i]->base);
    for (size_t i = 0; i < s->n_networks; i++)
        n += names + size_of(&s->networks[i]->base) + each * s->networks[i]->n_aliases;
    for (size_t i = 0; i < s->n_ports; i++) n += size_of(&s->ports[i]->base);
    return n;
}

static struct spec_service *service_of(const struct spec *p, const char *name) {
    return map_get(&p->by_name, name);
}

/* What others say of a service. */
static int note_uses(struct spec *p, const struct spec_service *user) {
    const Orlop__Service *s = user->def;
    const char *joined[SHARED_NS_MAX];
    size_t n = shared_ns_services(s, joined);
    for (size_t i = 0; i < n; i++) {
        struct spec_service *of = service_of(p, joined[i]);
        if (!of) continue;
        struct spec_sharer *first = arena_alloc(&p->arena, sizeof *first);
        if (!first) return -ENOMEM;
        *first = (struct spec_sharer){user, of->sharers};
        of->sharers = first;
    }
    for (size_t i = 0; i < s->n_depends_on; i++) {
        struct spec_service *of = service_of(p, s->depends_on[i]->service);
        if (!of || s->depends_on[i]->condition != ORLOP__DEPENDENCY__CONDITION__COMPLETED) continue;
        of->once = of->awaited = true;
        of->required |= !s->depends_on[i]->optional;
    }
    return 0;
}

static const char *pattern_of(struct spec *p, const Orlop__Volume *v, const Orlop__Service *d) {
    char name[TEMPLATE_VOLUME_MAX];
    struct template_values values = {0};
    values.of[TEMPLATE_SERVICE_NAME] = d->oneoff ? d->oneoff->service : d->name;
    values.of[TEMPLATE_TASK_SLOT] = "\n";
    (void) template_expand(v->name, &values, name, sizeof name);
    return arena_strdup(&p->arena, name);
}

/* Returns how many there are; RET may be NULL. */
static size_t list_templates(struct spec *p, const struct map *volumes, struct spec_template *ret) {
    const Orlop__App *app = p->app;
    size_t n = 0;
    for (size_t i = 0; i < app->n_services; i++)
        for (size_t k = 0; k < app->services[i]->n_mounts; k++) {
            const Orlop__Mount *m = app->services[i]->mounts[k];
            const Orlop__Volume *v = map_get(volumes, m->source);
            if (!v || m->kind != ORLOP__MOUNT__KIND__VOLUME) continue;
            if (ret) ret[n] = (struct spec_template){v, pattern_of(p, v, app->services[i])};
            if (ret && !p->services[i].n_templates++) p->services[i].first_template = (uint32_t) n;
            n++;
        }
    return n;
}

static int note_templates(struct spec *p) {
    struct map volumes = {0};
    int r = 0;
    for (size_t i = 0; i < p->app->n_volumes && !r; i++)
        if (strstr(p->app->volumes[i]->name, "{{"))
            r = map_set(&volumes, p->app->volumes[i]->key, p->app->volumes[i]);
    size_t n = !r && map_len(&volumes) ? list_templates(p, &volumes, NULL) : 0;
    if (n && !(p->templates = arena_alloc(&p->arena, n * sizeof *p->templates))) r = -ENOMEM;
    if (n && !r) p->n_templates = list_templates(p, &volumes, p->templates);
    map_fini(&volumes);
    return p->arena.exhausted ? -ENOMEM : r;
}

static int index_volumes(struct spec *p) {
    int r = 0;
    for (size_t i = 0; !r && p->app->n_volumes > FEW_VOLUMES && i < p->app->n_volumes; i++) {
        Orlop__Volume *v = p->app->volumes[i];
        r = map_set(&p->volumes, v->key, v);
        if (!r) r = index_set(&p->volume_names, spec_hash_of(v->name), v);
    }
    return r;
}

static int index_contents(struct map *known, Orlop__Content **list, size_t n) {
    int r = 0;
    for (size_t i = 0; !r && n > FEW_CONTENTS && i < n; i++)
        r = map_set(known, list[i]->name, list[i]);
    return r;
}

uint64_t spec_name_bits(const char *name) {
    uint64_t hash = str_hash(name, strlen(name)) * UINT64_C(0x9e3779b97f4a7c15), bits = 0;
    for (int i = 0; i < 4; i++, hash <<= 6) bits |= UINT64_C(1) << (hash >> 58);
    return bits;
}

int spec_seal(struct spec *p) {
    if (*p->app->tenant) p->sealed_bytes = size_of(&p->app->base);
    p->services = arena_alloc(&p->arena, (p->app->n_services + 1) * sizeof *p->services);
    if (!p->services || index_volumes(p) < 0) return -ENOMEM;
    if (index_contents(&p->secrets, p->app->secrets, p->app->n_secrets) < 0 ||
        index_contents(&p->configs, p->app->configs, p->app->n_configs) < 0)
        return -ENOMEM;
    for (size_t i = 0; i < p->app->n_services; i++) {
        struct spec_service *s = &p->services[i];
        *s = (struct spec_service){
            .def = p->app->services[i], .tenant = p->app->tenant, .app = p->app};
        s->once = s->def->oneoff || s->def->mode >= ORLOP__SERVICE__MODE__REPLICATED_JOB;
        s->ended_bytes = size_in_task(p, &s->def->base) + size_of_volumes(p, s->def);
        s->task_bytes = s->ended_bytes + size_of_contents(p, s->def);
        if (*p->app->tenant) p->hashed_bytes += s->task_bytes + size_of_networks(p, s->def);
        s->for_managers = docker_socket_needs_manager(p->app, s->def);
        p->has_jobs |= s->def->schedule != NULL;
        p->takes_snapshots |= s->def->snapshot != NULL;
        p->has_standby |= s->def->standby != NULL;
        p->has_routes |= s->def->n_routes > 0;
        p->scales |= s->def->autoscale != NULL;
        s->view_bytes = size_of_view(p, s->def);
        if (*s->def->container_name) p->name_bits |= spec_name_bits(s->def->container_name);
        int r = spec_hash_service(p, s);
        if (r < 0) return r;
        r = map_set(&p->by_name, s->def->name, s);
        if (r < 0) return r;
    }
    for (size_t i = p->app->n_services; i--;)
        if (note_uses(p, &p->services[i]) < 0) return -ENOMEM;
    return note_templates(p);
}

int spec_copy_sealed(const Orlop__App *app, uint64_t revision, struct spec **ret) {
    struct spec *p = NULL;
    int r = spec_copy(app, revision, &p);
    if (!r) r = spec_seal(p);
    if (!r) *ret = steal_ptr(&p);
    spec_unref(p);
    return r;
}
