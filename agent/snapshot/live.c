// SPDX-License-Identifier: Apache-2.0
#include "agent/snapshot/live.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/model/tenant.h"
#include "runtime/snapshot/live.h"

static char *move_staging_path(const struct paths *paths, uint64_t move, const char *name) {
    char dir[SNAPDIR_PATH_MAX];
    return core_require_alloc(
        mem_printf("%s/%s", snapdir_swap_staging_path(paths, move, NULL, dir), name));
}

static int save_result(const char *path, const struct snap_sources *sources, struct err *err) {
    Orlop__CaptureNews m = ORLOP__CAPTURE_NEWS__INIT;
    size_t len = 0;
    snap_sources_encode_results(sources);
    m.step = ORLOP__CAPTURE_NEWS__STEP__SEALED;
    m.trees = sources->results;
    m.n_trees = sources->request->n_places;
    auto_free uint8_t *packed = core_require_alloc(pb_pack(&m.base, &len));
    int r = fd_replace_file(AT_FDCWD, path, packed, len, 0600);
    return r < 0 ? err_set(err, r, "cannot write %s", path) : 0;
}

int snap_live_send_current_files(const struct paths *paths, uint64_t move,
                                 struct snap_sources *sources, struct snapstore_pipe pipe,
                                 const atomic_bool *cancel, struct err *err) {
    auto_free char *index_path = move_staging_path(paths, move, "sent");
    auto_free char *result = move_staging_path(paths, move, "result");
    struct snapstore index = {.path = index_path, .cancel = cancel};
    if (tenant_of(sources->request->app).set) index.most_memory_bytes = SNAP_TENANT_MEMORY;
    int r = snap_sources_open_binds(sources, paths, err);
    const struct snapstore_live what = {sources->v, sources->n, sources->request->at_rest, pipe};
    if (r == 0) r = snapstore_send_live(&index, &what, sources->trees, err);
    /* The leader requests the result once the receiver has finished. */
    if (r == 0) r = save_result(result, sources, err);
    return r < 0 ? r : snapstore_end_live(&pipe, err);
}

int snap_live_respond_with_result(const struct paths *paths, uint64_t move, struct bus_stream *s,
                                  struct err *err) {
    auto_free char *path = move_staging_path(paths, move, "result");
    auto_free char *packed = NULL;
    size_t len = 0;
    if (fd_read_file(AT_FDCWD, path, BUS_FRAME_MAX, &packed, &len) < 0 || !len)
        return err_say(err, -EAGAIN, "the transfer was interrupted");
    int r = bus_send(s, packed, len);
    if (r < 0) return err_set(err, r, "cannot send the response");
    bus_end(s);
    return 0;
}
