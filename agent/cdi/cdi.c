// SPDX-License-Identifier: Apache-2.0
#include "agent/cdi/cdi.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/cdi/file.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/device_kinds.h"
#include "runtime/image/json.h"

enum { LIST_TEXT_MAX = 120 };

struct file {
    char *path;
    size_t dir;
    json_t *doc;
    bool applied; /* its own edits */
};

struct device {
    struct file *file;
    json_t *obj;
};

struct registry {
    struct file files[CDI_FILES_MAX];
    size_t n;
    struct err bad; /* of the first file that could not be read */
};

void cdi_dirs_init(struct cdi_dirs *d) {
    const char *own = getenv("ORLOP_CDI_DIRS");
    *d = (struct cdi_dirs){.n = 0};
    snprintf(d->text, sizeof d->text, "%s", own ? own : "/etc/cdi:/var/run/cdi");
    for (char *p = d->text; p && d->n < CDI_DIRS_MAX;) {
        char *colon = strchr(p, ':');
        if (colon) *colon = 0;
        d->v[d->n++] = p;
        p = colon ? colon + 1 : NULL;
    }
}

/* ---- the files ---- */

static void registry_fini(struct registry *g) {
    for (size_t i = 0; i < g->n; i++) {
        mem_free(g->files[i].path);
        json_decref(g->files[i].doc);
    }
}

/* One that cannot be read is passed over. */
static int add_file(struct registry *g, size_t dir, const char *path, struct err *err) {
    auto_free char *data = NULL;
    size_t len = 0;
    struct err why = {0};
    struct file *f = &g->files[g->n];
    if (g->n == CDI_FILES_MAX) return err_say(err, -E2BIG, "more than %d CDI files", CDI_FILES_MAX);
    int r = fd_read_file(AT_FDCWD, path, CDI_FILE_BYTES_MAX, &data, &len);
    r = r < 0 ? err_set(&why, r, "%s", path) : cdi_file_load(path, data, len, &f->doc, &why);
    if (r < 0 && r != -ENOMEM) {
        log_warn("cdi.file", "err=\"%s\" next=\"skipped\"", why.text);
        if (!g->bad.code) g->bad = why;
        return 0;
    }
    f->dir = dir;
    f->path = r == 0 ? mem_strdup(path) : NULL;
    g->n += r == 0;
    return f->path ? 0 : err_set(err, -ENOMEM, "cannot load the CDI files");
}

static int is_cdi(const struct dirent *e) {
    return *e->d_name != '.' && (str_ends(e->d_name, ".json") || str_ends(e->d_name, ".yaml"));
}

static int add_dir(struct registry *g, size_t i, const char *dir, struct err *err) {
    struct dirent **list = NULL;
    int n = scandir(dir, &list, is_cdi, alphasort);
    if (n < 0)
        return errno == ENOENT ? 0 : err_set(err, -errno, "cannot list the CDI files in %s", dir);
    int r = 0;
    for (int k = 0; k < n; k++) {
        char path[PATH_MAX];
        snprintf(path, sizeof path, "%s/%s", dir, list[k]->d_name);
        if (r == 0) r = add_file(g, i, path, err);
        free(list[k]);
    }
    free(list);
    return r;
}

/* ---- a device by its name ---- */

static const char *text_of(const json_t *obj, const char *key) {
    return json_string_value(json_object_get(obj, key)); /* cdi_file_load has looked */
}

static json_t *device_of(const struct file *f, const char *kind, const char *name) {
    const json_t *list = json_object_get(f->doc, "devices");
    for (size_t i = 0; str_eq(text_of(f->doc, "kind"), kind) && i < json_array_size(list); i++)
        if (str_eq(text_of(json_array_get(list, i), "name"), name)) return json_array_get(list, i);
    return NULL;
}

/* "there are a, b, ..." and what could not be read: whoever asked may find himself what is
 * wrong. */
static int missing(const struct registry *g, const char *kind, const char *name, struct err *err) {
    struct buf b;
    buf_init(&b, 1 << 20);
    for (size_t i = 0; i < g->n; i++) {
        const json_t *list = json_object_get(g->files[i].doc, "devices");
        for (size_t k = 0; k < json_array_size(list) && b.len < LIST_TEXT_MAX; k++)
            (void) buf_printf(&b, "%s%s=%s", b.len ? ", " : "", text_of(g->files[i].doc, "kind"),
                              text_of(json_array_get(list, k), "name"));
    }
    bool cut = b.len > LIST_TEXT_MAX;
    int r = err_say(err, -ENODEV, "this node has no device %.100s=%.60s%s%.*s%s%s%s", kind, name,
                    b.len ? "; available: " : ", and no CDI files",
                    cut ? LIST_TEXT_MAX : (int) b.len, buf_str(&b), cut ? "..." : "",
                    g->bad.code ? "; skipped: " : "", g->bad.code ? g->bad.text : "");
    buf_fini(&b);
    return r;
}

/* Files are in the order of their directories: the last that has it counts. */
static int find(struct registry *g, const char *kind, const char *name, struct device *ret,
                struct err *err) {
    const struct file *other = NULL;
    *ret = (struct device){NULL, NULL};
    for (size_t i = 0; i < g->n; i++) {
        json_t *d = device_of(&g->files[i], kind, name);
        if (!d) continue;
        other = ret->file && ret->file->dir == g->files[i].dir ? ret->file : NULL;
        *ret = (struct device){&g->files[i], d};
    }
    if (other)
        return err_say(err, -EINVAL, "device %.80s=%.60s is defined in both %s and %s", kind, name,
                       other->path, ret->file->path);
    return ret->obj ? 0 : missing(g, kind, name, err);
}

/* Whose GPUs this node has, in Docker's order. */
static const char *gpu_kind(const struct registry *g) {
    static const char *const kinds[] = {DEVICE_KIND_NVIDIA, DEVICE_KIND_AMD};
    for (size_t k = 0; k < array_len(kinds); k++)
        for (size_t i = 0; i < g->n; i++)
            if (str_eq(text_of(g->files[i].doc, "kind"), kinds[k])) return kinds[k];
    return DEVICE_KIND_NVIDIA;
}

/* ---- their edits ---- */

static int apply(struct device *d, struct arena *a, struct cdi_edits *ret, struct err *err) {
    int r = d->file->applied ? 0 : cdi_file_edits(d->file->doc, a, ret, err);
    d->file->applied = true;
    if (r == 0) r = cdi_file_edits(d->obj, a, ret, err);
    return r < 0 ? err_wrap(err, r, "%s", d->file->path) : 0;
}

static int resolve(struct registry *g, Orlop__DeviceRequest *const *requests, size_t n,
                   struct arena *a, struct cdi_edits *ret, struct err *err) {
    const json_t **done = arena_alloc(a, n * sizeof *done);
    if (!done) return err_set(err, -ENOMEM, "cannot set up the container's devices");
    for (size_t i = 0; i < n; i++) {
        struct device d;
        const char *kind = *requests[i]->kind ? requests[i]->kind : gpu_kind(g);
        int r = find(g, kind, requests[i]->name, &d, err);
        if (r < 0) return r;
        size_t k = 0;
        while (k < i && done[k] != d.obj) k++;
        done[i] = d.obj;
        if (k == i) r = apply(&d, a, ret, err);
        if (r < 0) return r;
    }
    return 0;
}

int cdi_resolve(const struct cdi_dirs *dirs, Orlop__DeviceRequest *const *requests, size_t n,
                struct arena *a, struct cdi_edits *ret, struct err *err) {
    struct registry *g = mem_zalloc(sizeof *g);
    int r = g ? 0 : err_set(err, -ENOMEM, "cannot load the CDI files");
    for (size_t i = 0; r == 0 && i < dirs->n; i++) r = add_dir(g, i, dirs->v[i], err);
    if (r == 0) r = resolve(g, requests, n, a, ret, err);
    if (g) registry_fini(g);
    mem_free(g);
    return r;
}

/* Appends VALUE to the comma-separated variable of the resource KIND. */
static int add_resource_variable(const char *kind, const char *value, struct arena *a,
                                 struct cdi_edits *e) {
    auto_free char *name = mem_printf("DOCKER_RESOURCE_%s=", kind);
    size_t i = 0;
    if (!name) return -ENOMEM;
    for (char *c = name; *c; c++) *c = (char) toupper((unsigned char) *c);
    while (i < e->n_env && !str_starts(e->env[i], name)) i++;
    if (i == CDI_VARIABLES_MAX) return -E2BIG;
    auto_free char *text =
        i < e->n_env ? mem_printf("%s,%s", e->env[i], value) : mem_printf("%s%s", name, value);
    if (!text || !(e->env[i] = arena_strdup(a, text))) return -ENOMEM;
    e->n_env += i == e->n_env;
    return 0;
}

int cdi_resolve_task(const struct cdi_dirs *dirs, const Orlop__TaskSpec *task, struct arena *a,
                     struct cdi_edits *ret, struct err *err) {
    const Orlop__Service *s = task->spec;
    size_t n = s->n_device_requests;
    Orlop__DeviceRequest *chosen = arena_alloc(a, (n + 1) * sizeof *chosen);
    Orlop__DeviceRequest **list = arena_alloc(a, (n + 1) * sizeof *list);
    int r = chosen && list ? 0 : -ENOMEM;
    for (size_t i = 0; r == 0 && i < n; i++) {
        chosen[i] = *s->device_requests[i];
        if (i < task->n_devices) chosen[i].name = task->devices[i];
        list[i] = &chosen[i];
        if (*chosen[i].resource)
            r = add_resource_variable(chosen[i].resource, chosen[i].name, a, ret);
    }
    for (size_t i = 0; r == 0 && i < s->n_generic_resources; i++) {
        char count[16];
        snprintf(count, sizeof count, "%u", s->generic_resources[i]->count);
        r = add_resource_variable(s->generic_resources[i]->kind, count, a, ret);
    }
    if (r < 0) return err_set(err, r, "cannot set up the container's devices");
    return n ? cdi_resolve(dirs, list, n, a, ret, err) : 0;
}

/* ---- the node's report ---- */

enum { REPORT_BYTES_MAX = 24 << 10 }; /* a Hello is limited to 64 KiB */

static int list_devices(const struct registry *g, struct strv *ret) {
    size_t bytes = 0;
    for (size_t i = 0; i < g->n; i++) {
        const json_t *list = json_object_get(g->files[i].doc, "devices");
        for (size_t k = 0; k < json_array_size(list); k++) {
            auto_free char *device = mem_printf("%s=%s", text_of(g->files[i].doc, "kind"),
                                                text_of(json_array_get(list, k), "name"));
            if (device && strv_has(ret, device)) continue;
            if (!device || strv_add(ret, device) < 0) return -ENOMEM;
            bytes += strlen(device);
            if (bytes > REPORT_BYTES_MAX || ret->n > DEVICES_PER_NODE_MAX) return -E2BIG;
        }
    }
    return 0;
}

/* "0", or "0:1" for a part of a GPU. */
static bool is_device_index(const char *name) {
    return !name[strspn(name, "0123456789:")];
}

/* Drivers describe a GPU twice, by index and by UUID. So if a kind has indexes, only those count. */
static bool is_device_alias(const struct strv *all, const char *device) {
    size_t prefix = strcspn(device, "=") + 1;
    if (is_device_index(device + prefix)) return false;
    for (size_t i = 0; i < all->n; i++)
        if (strncmp(all->v[i], device, prefix) == 0 && is_device_index(all->v[i] + prefix))
            return true;
    return str_eq(device + prefix, DEVICE_ALL);
}

static int fill_report(struct registry *g, struct arena *a, Orlop__Inventory *ret) {
    auto_strv struct strv all = {0};
    int r = list_devices(g, &all);
    if (r < 0) return r;
    str_make_printable(g->bad.text, "");
    const char **devices = arena_copy_words(a, all.v, all.n), *error = arena_strdup(a, g->bad.text);
    const char **aliases = arena_alloc(a, (all.n + 1) * sizeof *aliases);
    if (!devices || !aliases || !error) return -ENOMEM;
    for (size_t i = 0; i < all.n; i++) {
        if (is_device_alias(&all, all.v[i]))
            aliases[ret->n_device_aliases++] = devices[i];
        else
            devices[ret->n_devices++] = devices[i];
    }
    ret->devices = devices;
    ret->device_aliases = aliases;
    ret->device_error = error;
    return 0;
}

void cdi_report(const struct cdi_dirs *dirs, struct arena *a, Orlop__Inventory *ret) {
    auto_free struct registry *g = mem_zalloc(sizeof *g);
    int r = g ? 0 : -ENOMEM;
    for (size_t i = 0; r == 0 && i < dirs->n; i++) r = add_dir(g, i, dirs->v[i], NULL);
    if (r == 0) r = fill_report(g, a, ret);
    if (g) registry_fini(g);
    if (r < 0)
        log_warn("cdi.report", "err=\"%s\" next=\"this node's devices are not scheduled\"",
                 r == -E2BIG ? "too many CDI devices" : err_text(r));
    ret->reports_devices = r == 0;
}

uint64_t cdi_fingerprint(const struct cdi_dirs *dirs) {
    uint64_t sum = 0;
    for (size_t i = 0; i < dirs->n; i++) {
        auto_dir DIR *d = opendir(dirs->v[i]);
        for (const struct dirent *e; d && (e = fd_next_entry(d));) {
            struct stat st;
            if (!is_cdi(e) || fstatat(dirfd(d), e->d_name, &st, 0) < 0) continue;
            const int64_t stamp[] = {(int64_t) st.st_ino, st.st_size, st.st_ctim.tv_sec,
                                     st.st_ctim.tv_nsec};
            sum += str_hash(stamp, sizeof stamp);
        }
    }
    return sum;
}
