// SPDX-License-Identifier: Apache-2.0
/* The steps for a backup's last restic snapshot, which holds catalog.age and images/HEX.tar. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>

#include "agent/backup/step.h"
#include "agent/backup/tags.h"
#include "proto/base/fd.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/model/backup.h"
#include "runtime/snapshot/listing.h"

#define CATALOG_FILE "catalog.age"
#define CATALOG_IMAGES "images"

enum { CATALOG_PATH_MAX = 512, IMAGE_COPY_BYTES = 1 << 20 };
enum { EXPIRY_IDS_MAX = 4096 }; /* they go into one message */

/* The unencrypted catalog, which the scheduler on this node creates and deletes. */
static int plaintext_catalog_path(struct backup_step *s, char ret[static CATALOG_PATH_MAX]) {
    const char *name = s->request->catalog_file;
    snprintf(ret, CATALOG_PATH_MAX, "%s/" BACKUP_DIR "/%s", s->paths->run, name);
    return listing_is_valid_file_name(name)
               ? 0
               : err_say(&s->err, -EINVAL, "invalid catalog file name");
}

static int image_archive_path(struct backup_step *s, const char *digest,
                              char ret[static CATALOG_PATH_MAX]) {
    char hex[IMAGE_HEX_MAX] = "";
    int r = image_digest_parse(digest, hex, &s->err);
    snprintf(ret, CATALOG_PATH_MAX, CATALOG_IMAGES "/%s.tar", hex);
    return r;
}

/* ---- writing ---- */

/* A key derivation takes about as long as a start of restic, so the two run in parallel. */
struct catalog_crypto {
    struct backup_step step; /* has only the fields that its thread uses */
    char path[CATALOG_PATH_MAX];
    struct buf encrypted;
    uint8_t *decrypted;
    size_t decrypted_len;
    int result;
};

static void *encrypt_catalog(void *ctx) {
    struct catalog_crypto *c = ctx;
    struct backup_step *s = &c->step;
    auto_free char *data = NULL;
    size_t len = 0;
    int r = fd_read_file(AT_FDCWD, c->path, BACKUP_CATALOG_MAX, &data, &len);
    c->result =
        r < 0 ? err_set(&s->err, r, "cannot read the backup's catalog")
              : backup_encrypt(s, CATALOG_FILE, s->request->repository->passphrase, data, len);
    return NULL;
}

static void *test_decryption(void *ctx) {
    struct catalog_crypto *c = ctx;
    struct backup_step *s = &c->step;
    auto_free char *file = NULL;
    auto_free uint8_t *data = NULL;
    size_t len = 0;
    int r = fd_read_file(s->dir, CATALOG_FILE, BACKUP_CATALOG_MAX, &file, &len);
    if (r == 0) r = buf_add(&c->encrypted, file, len);
    c->result =
        r < 0 ? err_set(&s->err, r, "cannot read " CATALOG_FILE)
              : backup_decrypt(s, s->request->repository->passphrase, &c->encrypted, &data, &len);
    if (c->result < 0) c->result = err_wrap(&s->err, -EBADMSG, "cannot read the catalog back");
    return NULL;
}

static int run_step_with_crypto_thread(int (*step)(struct backup_step *s), struct backup_step *s,
                                       void *(*crypto)(void *ctx), struct catalog_crypto *c) {
    pthread_t thread;
    int r = -pthread_create(&thread, NULL, crypto, c);
    if (r < 0) return err_set(&s->err, r, "cannot start a thread");
    r = step(s);
    pthread_join(thread, NULL);
    return r < 0 || c->result == 0 ? r : err_say(&s->err, c->result, "%s", c->step.err.text);
}

static int check_repository_owner(struct backup_step *s) {
    return backup_require_owner(s, s->request->info->number - 1);
}

/* Leaves the uploaded catalog in `output`. */
static int upload_catalog(struct backup_step *s) {
    auto_free char *tags = backup_tags_format(s->request->info, NULL);
    if (!tags) return err_set(&s->err, -ENOMEM, "cannot start restic");
    const struct restic_command command = {
        .args = RESTIC_ARGS("backup", "--quiet", "--json", "--ignore-inode", "--host", "cluster",
                            "--tag", tags, CATALOG_FILE, CATALOG_IMAGES),
        .directory = s->path};
    int r = backup_create_restic_snapshot(s, command);
    if (r < 0) return r;
    r = backup_restic_dump(s, s->response.restic_id, CATALOG_FILE);
    return r < 0 ? err_wrap(&s->err, -EBADMSG, "cannot read the catalog back") : 0;
}

/* Applies the retention policy to the listing that has checked the owner. Without a result, EXPIRE lists the repository
 * itself, and reports what is wrong. */
static void add_expiry_to_response(struct backup_step *s) {
    const Orlop__NodeBackupRequest *q = s->request;
    struct backup_index after = s->index;
    auto_strv struct strv catalogs = {0}, data = {0};
    auto_free Orlop__BackupInfo **all = mem_array(after.n_catalogs + 1, sizeof *all);
    if (!all || !q->retention) return;
    for (size_t i = 0; i < after.n_catalogs; i++) all[i] = after.catalogs[i];
    all[after.n_catalogs++] = q->info;
    after.catalogs = all;
    if (backup_index_expired(&after, q->retention, q->info->number, &catalogs, &data, NULL) < 0)
        return;

    s->response.nothing_expires = catalogs.n + data.n == 0;
    /* The data of a catalog that restic has skipped would seem unused. */
    if (s->index_is_partial || catalogs.n + data.n > EXPIRY_IDS_MAX) return;
    Orlop__BackupExpiry expiry = ORLOP__BACKUP_EXPIRY__INIT;
    expiry.catalogs = catalogs.v;
    expiry.n_catalogs = catalogs.n;
    expiry.data = data.v;
    expiry.n_data = data.n;
    s->response.expiry = arena_copy(&s->arena, &expiry.base);
}

static int export_image_archive(struct backup_step *s, struct image_export *from,
                                const char *path) {
    /* The name is a digest, so a constant time safely lets restic skip a file that it already has. */
    static const struct timespec epoch[2];
    auto_free void *data = mem_alloc(IMAGE_COPY_BYTES);
    auto_fd int fd = openat(s->dir, path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int r = fd < 0 ? -errno : data ? 0 : -ENOMEM;
    for (ssize_t n; r == 0 && (n = image_export_read(from, data, IMAGE_COPY_BYTES, &s->err));) {
        if (n < 0 || backup_check_space(s, IMAGE_COPY_BYTES) < 0) return s->err.code;
        r = *s->restic.cancel ? -ECANCELED : fd_write_all(fd, data, (size_t) n);
    }
    if (r == 0 && futimens(fd, epoch) < 0) r = -errno;
    return r < 0 ? err_set(&s->err, r, "cannot export an image") : 0;
}

int backup_step_commit_catalog(struct backup_step *s) {
    const Orlop__NodeBackupRequest *q = s->request;
    char path[CATALOG_PATH_MAX];
    struct catalog_crypto crypto = {.step = {.request = q, .dir = s->dir}};
    int r = fd_mkdirs(s->dir, CATALOG_IMAGES, 0700);
    if (r < 0) return err_set(&s->err, r, "cannot write the backup's catalog");
    r = plaintext_catalog_path(s, crypto.path);
    for (size_t i = 0; r == 0 && i < q->n_images; i++) {
        struct image_export *image = NULL;
        r = image_archive_path(s, q->images[i], path);
        if (r == 0) r = image_export_open(s->images, q->images[i], 0, &image, &s->err);
        if (r == 0) r = export_image_archive(s, image, path);
        image_export_close(image);
    }
    buf_init(&crypto.encrypted, BACKUP_CATALOG_MAX);
    if (r == 0)
        r = run_step_with_crypto_thread(check_repository_owner, s, encrypt_catalog, &crypto);
    if (r == 0) r = run_step_with_crypto_thread(upload_catalog, s, test_decryption, &crypto);
    if (r == 0 && (s->output.len != crypto.encrypted.len ||
                   memcmp(buf_str(&s->output), buf_str(&crypto.encrypted), s->output.len) != 0))
        r = err_say(&s->err, -EBADMSG, "cannot read the catalog back: its contents differ");
    buf_fini(&crypto.encrypted);
    if (r == 0) add_expiry_to_response(s);
    return r;
}

/* ---- reading ---- */

static int warn_of_other_owner(struct backup_step *s, const Orlop__BackupInfo *chosen,
                               const Orlop__BackupInfo *other) {
    char text[ERR_TEXT_MAX];
    snprintf(text, sizeof text,
             "using backup %" PRIu64 " of cluster %.48s; the repository also has backup %" PRIu64
             " of cluster %.48s",
             chosen->number, *chosen->owner ? chosen->owner : "(unknown)", other->number,
             *other->owner ? other->owner : "(unknown)");
    s->response.message = arena_strdup(&s->arena, text);
    return s->response.message ? 0 : err_set(&s->err, -ENOMEM, "cannot list the backups");
}

/* Leaves only the requested backup in the response. */
static int select_backup(struct backup_step *s) {
    Orlop__NodeBackupResponse *m = &s->response;
    const Orlop__BackupInfo *other = NULL;
    uint64_t number = s->request->info->number;
    if (!m->n_backups) return err_say(&s->err, -ENOENT, "the repository has no backups");
    const Orlop__BackupInfo *latest =
        number ? NULL : backup_select_latest(&s->index, s->request, &other);
    for (size_t i = m->n_backups; i-- > 0;) {
        if (m->backups[i]->number != number && m->backups[i] != latest) continue;
        m->restic_id = m->backups[i]->restic_id;
        m->backups += i;
        m->n_backups = 1;
        return other ? warn_of_other_owner(s, m->backups[0], other) : 0;
    }
    return err_say(&s->err, -ENOENT, "there is no backup %" PRIu64 "; see 'orlop backup ls'",
                   number);
}

static int decrypt_with_keyring(struct backup_step *s, uint8_t **ret, size_t *ret_len) {
    auto_strv struct strv earlier = {0};
    struct buf encrypted = s->output;
    buf_init(&s->output, encrypted.max);
    int r = backup_keyring_read(s, &earlier);
    if (r == 0) r = -EACCES;
    for (size_t i = 0; r == -EACCES && i < earlier.n; i++)
        r = backup_decrypt(s, earlier.v[i], &encrypted, ret, ret_len);
    buf_fini(&encrypted);
    /* The catalog names a node key that was removed with the old passphrase, so derive the current one. */
    return r < 0 ? r : backup_derive_node_password(s);
}

static int download_catalog(struct backup_step *s, uint8_t **ret, size_t *ret_len) {
    int r = backup_restic_dump(s, s->response.restic_id, CATALOG_FILE);
    if (r < 0) return r;
    r = backup_decrypt(s, s->request->repository->passphrase, &s->output, ret, ret_len);
    if (r == -EACCES) r = decrypt_with_keyring(s, ret, ret_len);
    if (r == -EACCES)
        return err_say(&s->err, -EBADMSG,
                       "the passphrase opens the repository, but this backup was made with another "
                       "one; use that one, after `restic key add` if it was removed");
    return r < 0 ? err_wrap(&s->err, -EBADMSG, "cannot decrypt the backup's catalog") : 0;
}

/* Downloads the catalog that the listing will most likely select. After a failure, download_catalog reports the cause. */
static void *prefetch_catalog(void *ctx) {
    struct catalog_crypto *c = ctx;
    struct backup_step *s = &c->step;
    char tags[64] = BACKUP_TAG ",catalog";
    if (s->request->info->number)
        snprintf(tags, sizeof tags, BACKUP_TAG ",catalog,backup=%" PRIu64,
                 s->request->info->number);
    buf_init(&s->output, BACKUP_CATALOG_MAX);
    int r = backup_run_restic(s, RESTIC_ARGS("dump", "--quiet", "--no-lock", "--no-cache", "--tag",
                                             tags, "latest", CATALOG_FILE));
    if (r == 0)
        r = backup_decrypt(s, s->request->repository->passphrase, &s->output, &c->decrypted,
                           &c->decrypted_len);
    if (r < 0) c->decrypted_len = 0;
    buf_fini(&s->output);
    return NULL;
}

/* Whether the prefetched DATA is the selected backup's catalog. False if two catalogs have that backup number: two
 * clusters wrote them, and only the restic ID tells them apart. */
static bool is_selected_catalog(const struct backup_step *s, const uint8_t *data, size_t len) {
    const uint64_t number = s->response.backups[0]->number;
    size_t n = 0;
    for (size_t i = 0; i < s->index.n_catalogs; i++) n += s->index.catalogs[i]->number == number;
    if (n != 1 || !len) return false;
    SCOPED_ARENA(a, BACKUP_CATALOG_MAX);
    const Orlop__BackupCatalog *c = arena_unpack(&a, &orlop__backup_catalog__descriptor, data, len);
    return c && c->info && c->info->number == number;
}

static int add_data_snapshots_to_response(struct backup_step *s) {
    Orlop__BackupDataSnapshots *m = s->response.data = arena_alloc(&s->arena, sizeof *m);
    Orlop__BackupDataSnapshot **used = arena_alloc(&s->arena, (s->index.n_data + 1) * sizeof *used);
    if (!m || !used) return err_set(&s->err, -ENOMEM, "cannot list the backup's data");
    orlop__backup_data_snapshots__init(m);
    m->snapshots = used;
    for (size_t i = 0; i < s->index.n_data; i++)
        if (backup_uses_data_of(s->response.backups[0], s->index.data[i]->backup))
            used[m->n_snapshots++] = s->index.data[i];
    return 0;
}

/* A copied catalog names the nodes' key of another repository. */
static int add_node_key_to_response(struct backup_step *s) {
    const Orlop__BackupRepository *repository = s->request->repository;
    if (*s->response.node_password) return 0;
    if (!*repository->node_password) return backup_derive_node_password(s);
    s->response.node_password = repository->node_password;
    s->response.node_key_id = repository->node_key_id;
    return 0;
}

int backup_step_read_catalog(struct backup_step *s) {
    char path[CATALOG_PATH_MAX];
    struct catalog_crypto prefetch = {.step = {.request = s->request, .restic = s->restic}};
    int r = plaintext_catalog_path(s, path);
    if (r == 0) r = run_step_with_crypto_thread(backup_step_list, s, prefetch_catalog, &prefetch);
    auto_free uint8_t *data = prefetch.decrypted;
    size_t len = prefetch.decrypted_len;
    if (r == 0) r = select_backup(s);
    if (r == 0 && !is_selected_catalog(s, data, len)) {
        mem_free(steal_ptr(&data));
        r = download_catalog(s, &data, &len);
    }
    if (r == 0 && s->response.backups[0]->copied) r = add_node_key_to_response(s);
    if (r == 0) r = add_data_snapshots_to_response(s);
    if (r < 0) return r;
    auto_fd int fd = open(path, O_WRONLY | O_TRUNC | O_CLOEXEC);
    r = fd < 0 ? -errno : fd_write_all(fd, data, len);
    return r < 0 ? err_set(&s->err, r, "cannot write %s", path) : 0;
}

static int import_downloaded_image(struct backup_step *s, struct image_store *store,
                                   const char *digest) {
    char path[CATALOG_PATH_MAX];
    struct image_info info = {0};
    struct stat st;
    int r = image_archive_path(s, digest, path);
    if (r < 0) return r;
    if (fstatat(s->dir, path, &st, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISREG(st.st_mode))
        return err_say(&s->err, -EBADMSG, "the backup is damaged: it lacks image %s", digest);
    auto_fd int fd = openat(s->dir, path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return err_set(&s->err, -errno, "cannot open a downloaded image");
    r = image_import_digest(store, fd, digest, &(struct image_arrival){0}, &info, &s->err);
    image_info_fini(&info);
    return r;
}

static int download_images(struct backup_step *s, const struct strv *digests) {
    const char *const *fixed = RESTIC_ARGS("restore", "--quiet", "--no-lock", "--target", s->path,
                                           s->request->info->restic_id);
    char path[CATALOG_PATH_MAX];
    auto_strv struct strv args = {0};
    int r = 0;
    for (; r == 0 && *fixed; fixed++) r = strv_add(&args, *fixed);
    for (size_t i = 0; r == 0 && i < digests->n; i++) {
        r = image_archive_path(s, digests->v[i], path);
        if (r == 0) r = strv_add(&args, "--include");
        if (r == 0) r = strv_add(&args, path);
    }
    if (r < 0) return err_set(&s->err, r, "cannot list the images to download");
    return backup_run_restic(s, (const char *const *) args.v);
}

/* Adds the images that the repository has lost to DAMAGED, if the request allows that. */
static int download_and_import_images(struct backup_step *s, struct image_store *store,
                                      const struct strv *digests, struct strv *damaged) {
    const bool skip_damaged = s->request->skip_damaged_images;
    int r = download_images(s, digests);
    /* restic may have stopped at the first damaged image. */
    const bool one_by_one = r == -EBADMSG && skip_damaged;
    if (one_by_one) r = 0;
    for (size_t i = 0; r == 0 && i < digests->n; i++) {
        if (one_by_one) r = download_images(s, &(struct strv){.v = &digests->v[i], .n = 1});
        if (r == 0) r = import_downloaded_image(s, store, digests->v[i]);
        if (r != -EBADMSG || !skip_damaged) continue;
        r = strv_add(damaged, digests->v[i]);
        if (r < 0) err_set(&s->err, r, "cannot list the damaged images");
    }
    return r;
}

/* Only an import verifies an image, so the test uses a store that is deleted with the step's directory. */
static int test_images(struct backup_step *s, const struct strv *digests, struct strv *damaged) {
    char path[PATHS_FULL_MAX + sizeof "/store"];
    struct image_store *store = NULL;
    snprintf(path, sizeof path, "%s/store", s->path);
    int r = image_store_open(path, &store, &s->err);
    if (r < 0) return r;
    r = download_and_import_images(s, store, digests, damaged);
    image_store_free(store);
    return r;
}

static int add_damaged_images_to_response(struct backup_step *s, const struct strv *damaged) {
    const char **copies = arena_alloc(&s->arena, (damaged->n + 1) * sizeof *copies);
    for (size_t i = 0; copies && i < damaged->n; i++)
        copies[i] = arena_strdup(&s->arena, damaged->v[i]);
    if (s->arena.exhausted) return err_set(&s->err, -ENOMEM, "cannot list the damaged images");
    s->response.damaged_images = copies;
    s->response.n_damaged_images = damaged->n;
    return 0;
}

int backup_step_load_images(struct backup_step *s) {
    const Orlop__NodeBackupRequest *q = s->request;
    char found[IMAGE_DIGEST_MAX];
    auto_strv struct strv missing = {0}, damaged = {0};
    for (size_t i = 0; i < q->n_images; i++)
        if (image_resolve(s->images, q->images[i], found, NULL) < 0 &&
            strv_add(&missing, q->images[i]) < 0)
            return err_set(&s->err, -ENOMEM, "cannot list the images to download");

    int r = 0;
    if (missing.n)
        r = q->test_only ? test_images(s, &missing, &damaged)
                         : download_and_import_images(s, s->images, &missing, &damaged);
    for (size_t i = 0; r == 0 && !q->test_only && i < q->n_image_names; i++) {
        const Orlop__KeyValue *name = q->image_names[i];
        if (!strv_has(&damaged, name->value))
            r = image_tag(s->images, name->value, name->key, false, &s->err);
    }
    return r < 0 ? r : add_damaged_images_to_response(s, &damaged);
}
