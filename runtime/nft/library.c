// SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only
/* libnftables has no option for its socket or for the tables that it reads. It does both through libmnl's public
 * API, so this program exports its own mnl_socket_open and mnl_cb_run, which the dynamic linker prefers. */
#include "library.h"

#include <dlfcn.h>
#include <libmnl/libmnl.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <nftables/libnftables.h>
#include <string.h>

// clang-format off
#define FUNCTIONS(X) \
    X(nft_ctx_new) \
    X(nft_ctx_buffer_output) \
    X(nft_ctx_buffer_error) \
    X(nft_ctx_get_output_buffer) \
    X(nft_ctx_get_error_buffer) \
    X(nft_run_cmd_from_buffer) \
    X(mnl_socket_open) \
    X(mnl_socket_fdopen) \
    X(mnl_cb_run) \
    X(mnl_attr_parse)
// clang-format on
#define EXPORTED __attribute__((visibility("default")))

#define DECLARE(name) static typeof(name) *host_##name;
FUNCTIONS(DECLARE)

static struct nft_ctx *context;
static enum nft_mode current_mode;
static bool uses_agent_socket;

/* The kernel deletes an owned table when its socket closes. With the agent's socket, the table outlives us. */
EXPORTED struct mnl_socket *mnl_socket_open(int bus) {
    if (bus != NETLINK_NETFILTER) return host_mnl_socket_open(bus);
    uses_agent_socket = true;
    return host_mnl_socket_fdopen(NFT_NETLINK_FD);
}

struct callback {
    mnl_cb_t fn;
    void *data;
};

static bool attribute_equals_string(const struct nlattr *a, const char *text) {
    size_t size = strlen(text) + 1;
    return a->nla_len == sizeof *a + size && memcmp(a + 1, text, size) == 0;
}

/* The table's name is attribute 1 of tables, chains, rules, sets, elements and objects alike. */
static int check_table_name(const struct nlattr *a, void *data) {
    bool *ours = data;
    if (a->nla_type != NFTA_TABLE_NAME) return MNL_CB_OK;
    *ours = attribute_equals_string(a, "orlop") || attribute_equals_string(a, "orlop_hold");
    return MNL_CB_STOP;
}

static bool should_pass_to_libnftables(const struct nlmsghdr *h) {
    bool ours = false;
    if (NFNL_SUBSYS_ID(h->nlmsg_type) != NFNL_SUBSYS_NFTABLES ||
        NFNL_MSG_TYPE(h->nlmsg_type) == NFT_MSG_NEWGEN)
        return true;
    if (current_mode == NFT_UPDATE)
        (void) host_mnl_attr_parse(h, sizeof(struct nfgenmsg), check_table_name, &ours);
    return ours;
}

static int deliver_if_visible(const struct nlmsghdr *h, void *data) {
    const struct callback *c = data;
    return c->fn && should_pass_to_libnftables(h) ? c->fn(h, c->data) : MNL_CB_OK;
}

/* Before each command the library parses every table of the host, and it can crash on a set that a newer
 * nftables has written. */
EXPORTED int mnl_cb_run(const void *buf, size_t numbytes, unsigned seq, unsigned portid,
                        mnl_cb_t cb_data, void *data) {
    return host_mnl_cb_run(buf, numbytes, seq, portid, deliver_if_visible,
                           &(struct callback){cb_data, data});
}

const char *library_load(void) {
    void *library = dlopen("libnftables.so.1", RTLD_LAZY);
    if (!library) return dlerror();
#define LOAD(name)                                                                                 \
    host_##name = dlsym(library, #name);                                                           \
    if (!host_##name) return dlerror();
    FUNCTIONS(LOAD)
    context = host_nft_ctx_new(NFT_CTX_DEFAULT);
    if (!context || host_nft_ctx_buffer_output(context) || host_nft_ctx_buffer_error(context))
        return "out of memory";
    return uses_agent_socket ? NULL : "this libnftables does not open its socket through libmnl";
}

enum nft_result library_run_nft_commands(enum nft_mode mode, const char *commands,
                                         const char **ret_text) {
    current_mode = mode;
    int r = host_nft_run_cmd_from_buffer(context, commands);
    /* Reading a buffer also resets it. */
    const char *output = host_nft_ctx_get_output_buffer(context),
               *error = host_nft_ctx_get_error_buffer(context);
    *ret_text = r == 0 ? output : error;
    return r == 0 ? NFT_RESULT_OUTPUT : NFT_RESULT_ERROR;
}
