// SPDX-License-Identifier: Apache-2.0
/* Backup and restore of the cluster state. A backup is a header line followed by a checksummed Raft snapshot. */
#include <errno.h>
#include <string.h>

#include "cluster.h"
#include "internal.h"
#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/identity/seal.h"
#include "proto/model/consequence.h"
#include "scheduler/raft/snapshot_frame.h"
#include "scheduler/state/admission/only_copy.h"
#include "scheduler/state/persist/state_codec.h"

enum { CHUNK = 256 << 10, BACKUP_MAX = 512 << 20 };

static const char head[16] = "orlop backup 1\n";

/* --- backup ----------------------------------------------------------------------------------- */

struct backup {
    struct bus_stream *stream;
    uint8_t *data;
    size_t len, at;
};

static void backup_pump(void *ctx, struct bus_stream *stream) {
    struct backup *b = ctx;
    while (b->at < b->len) {
        size_t n = b->len - b->at < CHUNK ? b->len - b->at : CHUNK;
        int r = bus_send(stream, b->data + b->at, n);
        if (r == -EAGAIN) return;
        if (r < 0) {
            bus_fail(stream, r, "the backup cannot be sent");
            return;
        }
        b->at += n;
    }
    bus_end(stream);
}

static void backup_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct backup *b = ctx;
    (void) err;
    mem_free(b->data);
    mem_free(b);
}

/* Snapshot copies in object stores cannot be decrypted without these keys. */
static int collect_encryption_keys(struct sched *s, struct arena *a, ProtobufCBinaryData *keys) {
    size_t others_len;
    const uint8_t *others = seal_other_keys(s->seal, &others_len);
    const size_t own_len = SEAL_KEY_LEN + others_len;
    uint8_t *all = arena_alloc(a, own_len + keys->len);
    int r = all ? seal_get_or_create_key(s->seal, all, NULL) : -ENOMEM;
    if (r < 0) return r;
    memcpy(all + SEAL_KEY_LEN, others, others_len);
    size_t len = own_len;
    for (size_t at = 0; at + SEAL_KEY_LEN <= keys->len;
         at += SEAL_KEY_LEN) { /* from earlier restores */
        if (memmem(all, own_len, keys->data + at, SEAL_KEY_LEN)) continue;
        memcpy(all + len, keys->data + at, SEAL_KEY_LEN);
        len += SEAL_KEY_LEN;
    }
    *keys = (ProtobufCBinaryData){len, all};
    return 0;
}

static int encode_with_keys(struct sched *s, uint8_t **ret, size_t *ret_len) {
    const ProtobufCBinaryData restored = s->state.snapshot_keys;
    SCOPED_ARENA(a, BACKUP_MAX);
    int r = collect_encryption_keys(s, &a, &s->state.snapshot_keys);
    if (!r) r = state_encode(&s->state, ret, ret_len);
    s->state.snapshot_keys = restored;
    return r;
}

int cluster_backup_make(struct sched *s, uint8_t **ret, size_t *ret_len) {
    struct snapshot_frame frame;
    auto_free uint8_t *state = NULL;
    size_t len = 0;
    int r = encode_with_keys(s, &state, &len);
    if (r < 0) return r;
    uint8_t *data = mem_alloc(sizeof head + sizeof frame + len);
    if (!data) return -ENOMEM;
    snapshot_frame_fill(&frame, s->state.applied_idx, state, len);
    memcpy(data, head, sizeof head);
    memcpy(data + sizeof head, &frame, sizeof frame);
    memcpy(data + sizeof head + sizeof frame, state, len);
    *ret = data;
    *ret_len = sizeof head + sizeof frame + len;
    return 0;
}

void cluster_backup_stream(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *) {
    static const struct bus_stream_ops ops = {.writable = backup_pump, .closed = backup_closed};
    struct backup *b = mem_zalloc(sizeof *b);
    int r = b ? cluster_backup_make(s, &b->data, &b->len) : -ENOMEM;
    if (r < 0) {
        mem_free(b);
        bus_fail(stream, r, "cannot create the backup: %s", err_text(r));
        return;
    }
    bus_stream_accept(stream, &ops, b);
    backup_pump(b, stream);
}

/* --- restore ---------------------------------------------------------------------------------- */

struct restore {
    struct sched *sched;
    struct bus_stream *stream; /* NULL once the caller has disconnected */
    struct buf data;
    uint64_t inc; /* the incarnation before the restore */
    bool force, dry_run, proposed;
    struct arena arena;
    struct consequences consequences;
};

static void free_restore_if_finished(struct restore *r) {
    if (r->stream || r->proposed) return;
    buf_fini(&r->data);
    arena_fini(&r->arena);
    mem_free(r);
}

static void restore_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct restore *r = ctx;
    (void) err;
    r->stream = NULL;
    free_restore_if_finished(r);
}

static void on_restore_upload_data(void *ctx, struct bus_stream *stream, const uint8_t *data,
                                   size_t len) {
    struct restore *r = ctx;
    if (buf_add(&r->data, data, len) < 0)
        bus_fail(stream, -EFBIG, "the backup exceeds the limit of %d MiB", BACKUP_MAX >> 20);
}

static void respond_with_consequences(const struct restore *r, Orlop__Version *version) {
    Orlop__WriteAnswer m = ORLOP__WRITE_ANSWER__INIT;
    m.version = version;
    m.consequences = r->consequences.v;
    m.n_consequences = r->consequences.n;
    bus_respond_pb(r->stream, &m.base);
}

static void restore_applied(void *ctx, int status, uint64_t idx) {
    struct restore *r = ctx;
    const struct state *s = &r->sched->state;
    Orlop__Version v = ORLOP__VERSION__INIT;
    r->proposed = false;
    r->sched->restoring--;
    v.inc = s->inc;
    v.idx = idx;
    if (r->stream && status == 0 && s->inc > r->inc)
        respond_with_consequences(r, &v);
    else if (r->stream)
        bus_fail(r->stream, status < 0 ? status : -EBADMSG,
                 status < 0
                     ? "the result of the restore is unknown; check 'orlop app ls', then retry"
                     : "the backup cannot be used: nothing was changed");
    free_restore_if_finished(r);
}

int cluster_backup_parse(const uint8_t *p, size_t len, ProtobufCBinaryData *ret, struct err *why) {
    struct snapshot_frame frame;
    if (len < sizeof head || memcmp(p, head, sizeof head - 3) != 0)
        return err_say(why, -EINVAL, "the file is not an Orlop backup");
    if (memcmp(p, head, sizeof head) != 0)
        return err_say(why, -EINVAL, "the backup was written by a newer version of Orlop");
    if (snapshot_frame_check(p + sizeof head, len - sizeof head, &frame) < 0)
        return err_say(why, -EBADMSG, "the backup is damaged: its checksum or length is wrong");
    ret->data = (uint8_t *) (uintptr_t) p + sizeof head + sizeof frame;
    ret->len = (size_t) frame.len;
    return 0;
}

/* Apps that are down leave volumes and snapshots, so a cluster without apps can still lose data. So can a new one,
 * when the nodes of the backup rejoin it. */
static int list_lost_data(struct restore *r, const ProtobufCBinaryData *data, struct err *why) {
    const struct state *s = &r->sched->state;
    auto_strv struct strv lost = {0};
    auto_free struct state *backup = mem_zalloc(sizeof *backup);
    if (!backup) return err_set(why, -ENOMEM, "restore");

    state_init(backup);
    int e = state_decode_as_of(backup, s->applied_idx, data->data, data->len, why);
    if (!e) e = only_copy_list_not_in_backup(s, backup, &lost);
    state_fini(backup);

    for (size_t i = 0; !e && i < lost.n; i++)
        consequence_add(&r->consequences, CONSEQUENCE_DATA_LOSS, "cluster", NULL,
                        "this gives up %s, of which the backup has no record", lost.v[i]);
    if (e == -ENOMEM || r->arena.exhausted) return err_set(why, -ENOMEM, "restore");

    consequences_allow_all(&r->consequences);
    return e || r->force ? e : only_copy_check_restore_list(&lost, why);
}

static void on_restore_upload_end(void *ctx, struct bus_stream *stream) {
    struct restore *r = ctx;
    struct err why = {0};
    Orlop__EntryRestore e = ORLOP__ENTRY_RESTORE__INIT;
    int c = cluster_backup_parse((const uint8_t *) r->data.data, r->data.len, &e.snapshot, &why);
    if (!c) c = list_lost_data(r, &e.snapshot, &why);
    if (c < 0) {
        bus_fail(stream, c, "%s", why.text);
        return;
    }
    if (r->dry_run) {
        respond_with_consequences(r, NULL);
        return;
    }

    r->inc = r->sched->state.inc;
    c = sched_propose_restore(r->sched, &e, restore_applied, r, &why);
    r->proposed = c == 0;
    r->sched->restoring += r->proposed;
    if (c < 0) bus_fail(stream, c, "%s", why.text);
}

static void begin_restore(struct sched *s, struct bus_stream *stream,
                          const Orlop__RestoreRequest *q, bool dry_run) {
    static const struct bus_stream_ops ops = {
        .data = on_restore_upload_data, .end = on_restore_upload_end, .closed = restore_closed};
    size_t apps = map_len(&s->state.apps);
    if (apps && !q->force) {
        struct err loss = {0};
        /* Compared with itself, the state lists the data that no backup keeps. */
        const bool loses_data = only_copy_check_restore(&s->state, &s->state, &loss) == -EBUSY;
        bus_fail(stream, -EEXIST, "there %s %zu app%s here, which a restore would replace; %s",
                 apps == 1 ? "is" : "are", apps, apps == 1 ? "" : "s",
                 loses_data ? loss.text : "use --force to proceed");
        return;
    }
    struct restore *r = mem_zalloc(sizeof *r);
    if (!r) {
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }
    *r = (struct restore){.sched = s,
                          .stream = stream,
                          .force = q->force,
                          .dry_run = dry_run,
                          .consequences.arena = &r->arena};
    arena_init(&r->arena, CONSEQUENCES_BUDGET_BYTES);
    buf_init(&r->data, BACKUP_MAX);
    bus_stream_accept(stream, &ops, r);
}

void cluster_restore(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    begin_restore(s, stream, (const void *) req, false);
}

void cluster_restore_plan(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    begin_restore(s, stream, (const void *) req, true);
}
