// SPDX-License-Identifier: Apache-2.0
#include "agent/backup/tags.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>

#include "proto/base/image_name.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/model/backup.h"
#include "proto/model/zone.h"

enum { TAGS_MAX_BYTES = 100 << 10, TAGS_APPS_MAX = 500 }; /* all tags form one argument */

char *backup_tags_format(const Orlop__BackupInfo *info, const char *app) {
    if (app) return mem_printf(BACKUP_TAG ",backup=%" PRIu64 ",app=%s", info->number, app);
    struct buf b;
    buf_init(&b, TAGS_MAX_BYTES);
    buf_printf(&b, BACKUP_TAG ",backup=%" PRIu64 ",catalog,time=%" PRId64 ",bytes=%" PRIu64 "%s",
               info->number, info->time_unix_ms, info->bytes, info->complete ? "" : ",incomplete");
    for (size_t i = 0; i < info->n_uses; i++) buf_printf(&b, ",uses=%" PRIu64, info->uses[i]);
    if (!str_empty(info->owner)) buf_printf(&b, ",owner=%s", info->owner);
    for (size_t i = 0; info->n_apps <= TAGS_APPS_MAX && i < info->n_apps; i++)
        buf_printf(&b, ",has=%s", info->apps[i]);
    char *text = buf_take(&b);
    buf_fini(&b);
    return text;
}

char *backup_format_claim_tags(const struct backup_claim *claim) {
    return mem_printf(BACKUP_TAG ",claim=%" PRIu64 ",owner=%s,adopts=%" PRIu64 "%s",
                      claim->generation, claim->owner, claim->adopts,
                      claim->adopts_untagged ? ",adopts-untagged" : "");
}

static bool parse_number_tag(const char *tag, const char *key, uint64_t max, uint64_t *ret) {
    return str_starts(tag, key) && str_to_u64(tag + strlen(key), max, ret) == 0;
}

static char *copy_string_field(struct arena *a, const json_t *snapshot, const char *key) {
    const char *text = json_string_value(json_object_get(snapshot, key));
    return arena_strdup(a, text ? text : "");
}

/* TAGGED has the values of the snapshot's tags. */
static void describe_data_snapshot(struct arena *a, const json_t *snapshot,
                                   const Orlop__BackupInfo *tagged, bool rewritten,
                                   Orlop__BackupDataSnapshot *ret) {
    orlop__backup_data_snapshot__init(ret);
    ret->restic_id = tagged->restic_id;
    ret->backup = tagged->number;
    if (tagged->n_apps) ret->app = tagged->apps[0];
    ret->original_id = copy_string_field(a, snapshot, "original");
    ret->node = copy_string_field(a, snapshot, "hostname");
    ret->time = copy_string_field(a, snapshot, "time");
    ret->rewritten = rewritten;
}

/* Two clusters can write backups with one number, but not in the same millisecond. */
static bool is_same_backup(const Orlop__BackupInfo *a, const Orlop__BackupInfo *b) {
    return a->number == b->number && a->time_unix_ms && a->time_unix_ms == b->time_unix_ms;
}

/* The index prefers the snapshot that was not rewritten. It has every intact file of the other, and a later backup may
 * have uploaded the rest again. */
static void index_catalog(struct backup_index *index, Orlop__BackupInfo *m, bool rewritten) {
    for (size_t i = 0; i < index->n_catalogs; i++) {
        Orlop__BackupInfo *known = index->catalogs[i];
        if (!is_same_backup(known, m)) continue;
        index->catalogs[i] = rewritten ? known : m;
        index->duplicates[index->n_duplicates++] = rewritten ? m : known;
        return;
    }
    index->catalogs[index->n_catalogs++] = m;
}

/* DATA is the storage for a snapshot with an app's data. */
static void index_snapshot(struct arena *a, const json_t *snapshot, Orlop__BackupDataSnapshot *data,
                           struct backup_index *index) {
    const json_t *tags = json_object_get(snapshot, "tags");
    const char *id = json_string_value(json_object_get(snapshot, "id"));
    Orlop__BackupInfo *m = arena_alloc(a, sizeof *m);
    struct backup_claim claim = {0};
    bool ours = false, catalog = false, keyring = false, rewritten = false;
    if (!m || !id || strlen(id) != IMAGE_HEX_LEN || !image_is_hex(id, IMAGE_HEX_LEN)) return;
    orlop__backup_info__init(m);
    m->complete = true;
    m->restic_id = arena_strdup(a, id);
    m->uses = arena_alloc(a, (json_array_size(tags) + 1) * sizeof *m->uses);
    m->apps = arena_alloc(a, (json_array_size(tags) + 1) * sizeof *m->apps);
    for (size_t i = 0; m->uses && m->apps && i < json_array_size(tags); i++) {
        const char *tag = json_string_value(json_array_get(tags, i));
        uint64_t n;
        if (!tag) continue;
        ours |= str_eq(tag, BACKUP_TAG);
        catalog |= str_eq(tag, "catalog");
        keyring |= str_eq(tag, BACKUP_KEYRING_TAG);
        rewritten |= str_eq(tag, "repaired") || str_eq(tag, "rewrite"); /* restic adds these */
        claim.adopts_untagged |= str_eq(tag, "adopts-untagged");
        if (str_starts(tag, "owner=") && backup_is_cluster_id(tag + strlen("owner=")))
            m->owner = claim.owner = arena_strdup(a, tag + strlen("owner="));
        if (parse_number_tag(tag, "claim=", INT64_MAX, &n)) claim.generation = n;
        if (parse_number_tag(tag, "adopts=", UINT32_MAX, &n)) claim.adopts = n;
        if ((str_starts(tag, "has=") || str_starts(tag, "app=")) && str_is_utf8(tag, strlen(tag)))
            m->apps[m->n_apps++] = arena_strdup(a, strchr(tag, '=') + 1);
        m->complete &= !str_eq(tag, "incomplete");
        if (parse_number_tag(tag, "backup=", UINT32_MAX, &n)) m->number = n;
        if (parse_number_tag(tag, "uses=", UINT32_MAX, &n)) m->uses[m->n_uses++] = n;
        if (parse_number_tag(tag, "bytes=", INT64_MAX, &n)) m->bytes = n;
        if (parse_number_tag(tag, "time=", ZONE_LAST_S * 1000, &n)) m->time_unix_ms = (int64_t) n;
    }
    if (ours && claim.generation && claim.owner) index->claims[index->n_claims++] = claim;
    if (ours && keyring) index->keyrings[index->n_keyrings++] = m->restic_id;
    if (!ours || !m->number) return;

    if (catalog) {
        m->copied = json_is_string(json_object_get(snapshot, "original"));
        index_catalog(index, m, rewritten);
    } else {
        describe_data_snapshot(a, snapshot, m, rewritten, data);
        index->data[index->n_data++] = data;
    }
}

static int by_backup_number(const void *a, const void *b) {
    const Orlop__BackupInfo *x = *(Orlop__BackupInfo *const *) a,
                            *y = *(Orlop__BackupInfo *const *) b;
    return (x->number > y->number) - (x->number < y->number);
}

/* The elements are in one array, in the order of restic's list, which is that of their time. */
static int by_backup_number_and_time(const void *a, const void *b) {
    const Orlop__BackupDataSnapshot *x = *(Orlop__BackupDataSnapshot *const *) a,
                                    *y = *(Orlop__BackupDataSnapshot *const *) b;
    if (x->backup == y->backup) return (x > y) - (x < y);
    return x->backup > y->backup ? 1 : -1;
}

/* Every reader must pick the same winner of two simultaneous claims. */
static int by_generation(const void *a, const void *b) {
    const struct backup_claim *x = a, *y = b;
    if (x->generation == y->generation) return strcmp(x->owner, y->owner);
    return x->generation > y->generation ? 1 : -1;
}

static void assign_adopted_backup_owners(struct backup_index *index) {
    for (size_t i = 0; i < index->n_catalogs; i++) {
        Orlop__BackupInfo *m = index->catalogs[i];
        for (size_t k = 0; k < index->n_claims; k++) {
            const struct backup_claim *c = &index->claims[k];
            if (m->number <= c->adopts || (c->adopts_untagged && !*m->owner)) m->owner = c->owner;
        }
    }
}

/* For a catalog that does not name its apps. Uploads of one app are listed once. */
static void add_uploaded_apps(struct arena *a, const struct backup_index *index,
                              Orlop__BackupInfo *catalog) {
    size_t n = 1;
    for (size_t i = 0; i < index->n_data; i++) n += index->data[i]->backup == catalog->number;
    catalog->apps = arena_alloc(a, n * sizeof *catalog->apps);
    for (size_t i = 0; catalog->apps && i < index->n_data; i++) {
        const Orlop__BackupDataSnapshot *data = index->data[i];
        const struct strv known = {.v = catalog->apps, .n = catalog->n_apps};
        if (data->backup == catalog->number && *data->app && !strv_has(&known, data->app))
            catalog->apps[catalog->n_apps++] = data->app;
    }
}

bool backup_uses_data_of(const Orlop__BackupInfo *catalog, uint64_t number) {
    for (size_t i = 0; i < catalog->n_uses; i++)
        if (catalog->uses[i] == number) return true;
    return catalog->number == number;
}

int backup_index_newest_data(struct arena *a, const struct backup_index *index,
                             Orlop__BackupDataSnapshots *ret) {
    struct map seen = {0};
    orlop__backup_data_snapshots__init(ret);
    ret->snapshots = arena_alloc(a, (index->n_data + 1) * sizeof *ret->snapshots);
    int r = ret->snapshots ? 0 : -ENOMEM;
    for (size_t i = index->n_data; r == 0 && i > 0; i--) {
        Orlop__BackupDataSnapshot *data = index->data[i - 1];
        auto_free char *key = mem_printf("%s %s", data->app, data->node);
        if (key && map_get(&seen, key)) continue;

        r = key ? map_set(&seen, key, data) : -ENOMEM;
        ret->snapshots[ret->n_snapshots++] = data;
    }
    map_fini(&seen);
    return r;
}

static bool has_data_of_app(const struct backup_index *index, const Orlop__BackupInfo *catalog,
                            const char *app) {
    for (size_t i = 0; i < index->n_data; i++)
        if (backup_uses_data_of(catalog, index->data[i]->backup) &&
            str_eq(index->data[i]->app, app))
            return true;
    return false;
}

/* A copy may have only some snapshots of a backup, and a repair deletes those that it cannot read. */
static void mark_backups_that_lack_data(struct backup_index *index) {
    for (size_t i = 0; i < index->n_catalogs; i++) {
        Orlop__BackupInfo *m = index->catalogs[i];
        for (size_t k = 0; m->complete && k < m->n_apps; k++)
            m->complete = has_data_of_app(index, m, m->apps[k]);
    }
}

int backup_index_parse(struct arena *a, const char *json, struct backup_index *ret,
                       struct err *err) {
    json_auto_t *list = json_loads(json, JSON_DECODE_ANY, NULL);
    if (!json_is_array(list) && !json_is_null(list))
        return err_say(err, -EBADMSG, "cannot parse restic's list of snapshots");
    size_t n = json_array_size(list), size = (n + 1) * sizeof(Orlop__BackupInfo *);
    *ret = (struct backup_index){.catalogs = arena_alloc(a, size),
                                 .duplicates = arena_alloc(a, size),
                                 .data = arena_alloc(a, size),
                                 .claims = arena_alloc(a, (n + 1) * sizeof *ret->claims),
                                 .keyrings = arena_alloc(a, (n + 1) * sizeof *ret->keyrings)};
    Orlop__BackupDataSnapshot *data = arena_alloc(a, (n + 1) * sizeof *data);
    for (size_t i = 0; !a->exhausted && i < n; i++)
        index_snapshot(a, json_array_get(list, i), &data[i], ret);
    for (size_t i = 0; !a->exhausted && i < ret->n_catalogs; i++)
        if (!ret->catalogs[i]->n_apps) add_uploaded_apps(a, ret, ret->catalogs[i]);
    if (a->exhausted) return err_set(err, -ENOMEM, "cannot list the backups");
    qsort(ret->catalogs, ret->n_catalogs, sizeof(Orlop__BackupInfo *), by_backup_number);
    qsort(ret->data, ret->n_data, sizeof(Orlop__BackupDataSnapshot *), by_backup_number_and_time);
    qsort(ret->claims, ret->n_claims, sizeof *ret->claims, by_generation);
    assign_adopted_backup_owners(ret);
    mark_backups_that_lack_data(ret);
    return 0;
}

static bool is_data_used(const struct backup_index *index, const bool *keep, uint64_t number) {
    for (size_t i = 0; i < index->n_catalogs; i++)
        if (keep[i] && backup_uses_data_of(index->catalogs[i], number)) return true;
    return false;
}

static int add_snapshots_of_catalog(const struct backup_index *index,
                                    const Orlop__BackupInfo *catalog, struct strv *ids) {
    int r = strv_add(ids, catalog->restic_id);
    for (size_t i = 0; r == 0 && i < index->n_duplicates; i++)
        if (is_same_backup(index->duplicates[i], catalog))
            r = strv_add(ids, index->duplicates[i]->restic_id);
    return r;
}

static int select_retained_backups(const struct backup_index *index,
                                   const Orlop__BackupRetention *policy, const char *owner,
                                   bool *keep) {
    size_t n = index->n_catalogs, n_owned = 0;
    auto_free Orlop__BackupInfo **owned = mem_array(n, sizeof(Orlop__BackupInfo *));
    auto_free bool *keep_owned = mem_array(n, sizeof *keep_owned);
    if (!owned || !keep_owned) return -ENOMEM;
    for (size_t i = 0; i < n; i++)
        if (str_eq(index->catalogs[i]->owner, owner)) owned[n_owned++] = index->catalogs[i];
    backup_retention_apply(policy, owned, n_owned, keep_owned);
    for (size_t i = 0, k = 0; i < n; i++)
        keep[i] = !str_eq(index->catalogs[i]->owner, owner) || keep_owned[k++];
    return 0;
}

int backup_index_expired(const struct backup_index *index, const Orlop__BackupRetention *policy,
                         uint64_t newest, struct strv *catalogs, struct strv *data,
                         struct err *err) {
    size_t n = index->n_catalogs;
    if (!n || index->catalogs[n - 1]->number != newest ||
        (n > 1 && index->catalogs[n - 2]->number == newest))
        return err_say(err, -ESTALE, "another cluster seems to write to the same repository");
    auto_free bool *keep = mem_array(n, sizeof *keep);
    int r = keep ? select_retained_backups(index, policy, index->catalogs[n - 1]->owner, keep)
                 : -ENOMEM;
    for (size_t i = 0; r == 0 && i < n; i++)
        if (!keep[i]) r = add_snapshots_of_catalog(index, index->catalogs[i], catalogs);
    for (size_t i = 0; r == 0 && i < index->n_data && index->data[i]->backup < newest; i++)
        if (!is_data_used(index, keep, index->data[i]->backup))
            r = strv_add(data, index->data[i]->restic_id);
    return r < 0 ? err_set(err, r, "cannot list the expired backups") : 0;
}
