// SPDX-License-Identifier: Apache-2.0
/* FUSE requests for the files that restic reads. The kernel sends only node IDs that it has looked up, and only operations
 * that suit the file's type, so the input chooses the rest. Reads return the data of the snapshot. */
#include <linux/fuse.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/str.h"
#include "runtime/backup/view_mount.h"
#include "scratch.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerInitialize(int *argc, char ***argv);

enum { FILE_BYTES = 200000, HOLE_BYTES = 70000, NODES_MAX = 16, REPLY_MAX = 1 << 20 };

struct operation {
    uint8_t opcode, node;
    uint16_t size;
    uint64_t offset; /* for a lookup, the name */
} __attribute__((packed));

static uint8_t contents[FILE_BYTES], reply[REPLY_MAX];
static struct view_mount server = {.reply = reply};
static uint64_t nodes[NODES_MAX] = {TREE_VIEW_ROOT}, plain_file;
static size_t n_nodes = 1;
static int kernel;

static void create_file(int dir, const char *name, off_t offset) {
    auto_fd int fd = openat(dir, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    ensure(pwrite(fd, contents, sizeof contents, offset) == sizeof contents);
}

static struct snapstore_id capture_files(const struct snapstore *store) {
    auto_free char *path = scratch_path("source");
    struct snapstore_capture *capture;
    struct snapstore_tree tree;
    ensure(mkdir(path, 0700) == 0);
    auto_fd int dir = open(path, O_PATH | O_CLOEXEC);
    for (size_t i = HOLE_BYTES; i < FILE_BYTES; i++) contents[i] = (uint8_t) (i % 251);
    create_file(dir, "plain", 0);
    create_file(dir, "sparse", 40 << 20);
    ensure(symlinkat("plain", dir, "link") == 0 && linkat(dir, "plain", dir, "second", 0) == 0);
    ensure(mkfifoat(dir, "fifo", 0600) == 0 && mkdirat(dir, "empty", 0700) == 0);
    ensure(snapstore_begin(store, &(struct snapstore_source){.folder = dir}, 1, &capture, NULL) ==
           0);
    ensure(snapstore_final_pass(capture, NULL) == 0 &&
           snapstore_commit_capture(capture, &tree, NULL) == 0);
    snapstore_capture_free(capture);
    return tree.id;
}

static void list_nodes(void) {
    const char *name;
    for (size_t i = 0; i < n_nodes; i++) {
        if (!S_ISDIR(tree_view_stat(server.view, nodes[i]).st_mode)) continue;
        for (uint64_t at = 0, child;
             (child = tree_view_readdir(server.view, nodes[i], &at, &name));) {
            ensure(n_nodes < NODES_MAX);
            nodes[n_nodes++] = child;
            if (str_eq(name, "plain")) plain_file = child;
        }
    }
    ensure(plain_file);
}

int LLVMFuzzerInitialize(int *, char ***) {
    static struct snapstore store;
    static struct tree_view_part part = {.name = "part"};
    int ends[2];
    store.path = scratch_path("store");
    part.tree = capture_files(&store);
    ensure(tree_view_new(&store, "app", &part, 1, &server.view, NULL) == 0);
    ensure(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) == 0);
    server.device = ends[0];
    kernel = ends[1];
    list_nodes();
    return 0;
}

static bool suits_type(uint8_t opcode, mode_t mode) {
    if (opcode == FUSE_LOOKUP || opcode == FUSE_READDIR) return S_ISDIR(mode);
    if (opcode == FUSE_READLINK) return S_ISLNK(mode);
    return opcode != FUSE_READ || S_ISREG(mode);
}

static void check_response(const struct operation *op, uint64_t node, uint64_t file_bytes) {
    static struct {
        struct fuse_out_header header;
        uint8_t data[UINT16_MAX + 1];
    } response;
    ssize_t n = read(kernel, &response, sizeof response);
    ensure((n < 0) == (op->opcode == FUSE_FORGET || op->opcode == FUSE_BATCH_FORGET ||
                       op->opcode == FUSE_INTERRUPT));
    if (n < 0) return;
    size_t len = (size_t) n - sizeof response.header;
    ensure(n == response.header.len && (!response.header.error || !len));
    if (op->opcode == FUSE_READDIR) ensure(len <= op->size);
    if (op->opcode != FUSE_READ) return;
    ensure(len == (op->offset < file_bytes ? MIN(op->size, file_bytes - op->offset) : 0));
    if (len && node == plain_file) ensure(memcmp(response.data, contents + op->offset, len) == 0);
}

static void run_operation(const struct operation *op) {
    uint64_t node = nodes[op->node % n_nodes];
    const struct stat st = tree_view_stat(server.view, node);
    struct {
        struct fuse_in_header header;
        struct fuse_read_in read;
    } request = {{.len = sizeof request, .opcode = op->opcode, .nodeid = node},
                 {.offset = op->offset, .size = op->size}};
    if (!suits_type(op->opcode, st.st_mode)) return;
    if (op->opcode == FUSE_LOOKUP) request.read = (struct fuse_read_in){.fh = op->offset};
    ensure(write(kernel, &request, sizeof request) == sizeof request);
    ensure(view_mount_serve_one_request(&server, NULL) == 0);
    check_response(op, node, (uint64_t) st.st_size);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    const struct operation *operations = (const void *) data;
    for (size_t i = 0; i < MIN(size / sizeof *operations, 8); i++) run_operation(&operations[i]);
    return 0;
}
