// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include <bpf/bpf.h>
#include <bpf/libbpf.h>

#include "fastpath_attach.h"
#include "fastpath_load.h"
#include "overlay.h"
#include "proto/base/fd.h"
#include "proto/base/str.h"
#include "proto/model/defaults.h"

#define FLOWS "orlop_flows_1"
enum { FDS = 10, MAPS_MAX = 16 };

static_assert(DEFAULT_OVERLAY_PORT == FASTPATH_PORT && OVERLAY_VNI == FASTPATH_VNI, "the same");

/* The compiled fastpath.bpf.c. */
alignas(8) static const uint8_t fastpath_object[] = {
#embed FASTPATH_OBJECT
};

/* The descriptors that outlive the bpf_object: the program, then the maps in the order of
 * map_names. */
static void collect_fd_pointers(struct fastpath *f, int *ret[static FDS]) {
    int *const fds[FDS] = {&f->program, &f->flows,    &f->networks, &f->vips,     &f->slots,
                           &f->links,   &f->machines, &f->settings, &f->prefixes, &f->statics};
    memcpy(ret, fds, sizeof fds);
}
static const char *const map_names[FDS] = {[1] = FLOWS, "networks", "vips",     "slots",  "links",
                                           "machines",  "settings", "prefixes", "statics"};

void fastpath_close(struct fastpath *f) {
    int *fds[FDS];
    fastpath__join_scan_thread(f);
    collect_fd_pointers(f, fds);
    for (size_t i = 0; f->open && i < FDS; i++) fd_close(fds[i]);
    f->open = f->told = false;
}

int fastpath__open_flow_map(uint32_t program) {
    uint32_t maps[MAPS_MAX] = {0}, size = sizeof(struct bpf_prog_info);
    struct bpf_prog_info info = {.nr_map_ids = MAPS_MAX, .map_ids = (uintptr_t) maps};
    auto_fd int fd = bpf_prog_get_fd_by_id(program);
    if (fd < 0 || bpf_obj_get_info_by_fd(fd, &info, &size) < 0) return -1;
    for (uint32_t i = 0; i < info.nr_map_ids && i < MAPS_MAX; i++) {
        struct bpf_map_info map = {0};
        uint32_t map_size = sizeof map;
        auto_fd int found = bpf_map_get_fd_by_id(maps[i]);
        if (found >= 0 && bpf_obj_get_info_by_fd(found, &map, &map_size) == 0 &&
            str_eq(map.name, FLOWS))
            return steal_fd(&found);
    }
    return -1;
}

static int discard_libbpf_log(enum libbpf_print_level, const char *, va_list) {
    return 0;
}

static int dup_descriptors(struct fastpath *f, const struct bpf_object *object, int program) {
    int *fds[FDS], r = 0;
    collect_fd_pointers(f, fds);
    f->open = true;
    for (size_t i = 0; i < FDS; i++) {
        int fd = i ? bpf_object__find_map_fd_by_name(object, map_names[i]) : program;
        *fds[i] = fcntl(fd, F_DUPFD_CLOEXEC, 0);
        if (*fds[i] < 0) r = -errno;
    }
    if (r < 0) fastpath_close(f);
    return r;
}

int fastpath__load(struct fastpath *f, int table) {
    libbpf_set_print(discard_libbpf_log);
    struct bpf_object *object = bpf_object__open_mem(fastpath_object, sizeof fastpath_object, NULL);
    if (!object) return -errno;
    struct bpf_program *program = bpf_object__find_program_by_name(object, FASTPATH_PROGRAM);
    struct bpf_map *flows = bpf_object__find_map_by_name(object, FLOWS);
    int r = program && flows ? bpf_program__set_type(program, BPF_PROG_TYPE_SCHED_CLS) : -EBADMSG;
    if (r == 0 && table >= 0) r = bpf_map__reuse_fd(flows, table);
    if (r == 0) r = bpf_object__load(object);
    if (r == 0) r = dup_descriptors(f, object, bpf_program__fd(program));
    bpf_object__close(object);
    return r;
}
