// SPDX-License-Identifier: Apache-2.0
#include "agent/host/programs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/core/pending_call.h"
#include "programs.pb-c.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/codec/arena.h"
#include "proto/platform/host_programs.h"

enum { PROGRAMS_REQUEST_BYTES = 64 << 10, SYMBOL_MAX = 128, SCAN_BYTES = 8 << 10 };

struct programs_query {
    struct pending_call call;
    struct arena arena;
    const Orlop__ProgramsRequest *request;
    Orlop__ProgramsResponse response;
    Orlop__MissingProgram missing[HOST_PROGRAMS_MAX], *list[HOST_PROGRAMS_MAX];
    char versions[HOST_PROGRAMS_MAX][HOST_PROGRAM_VERSION_MAX];
};

static const struct program_search this_host = {.root = "", .uses_path = true};

static bool lego_binary_has_provider(int lego, const char *package) {
    char symbol[SYMBOL_MAX], block[SCAN_BYTES + SYMBOL_MAX];
    (void) snprintf(symbol, sizeof symbol, "/providers/dns/%.64s.NewDNSProvider", package);
    ssize_t n;
    for (off_t at = 0; (n = pread(lego, block, sizeof block, at)) > 0; at += SCAN_BYTES)
        if (memmem(block, (size_t) n, symbol, strlen(symbol))) return true;
    return false;
}

/* `lego dnshelp` also lists the providers that Debian has removed, and lego rejects one only during an order. But a Go
 * executable always contains the names of its functions. False if that is inconclusive, as for a wrapper script. */
static bool lego_lacks_provider(const char *provider) {
    static const char *const aliases[][2] = {
        {"acme-dns", "acmedns"},    {"domainnameshop", "domeneshop"}, {"fastdns", "edgedns"},
        {"linodev4", "linode"},     {"rfc2136", "dnsupdate"},         {"dnsupdate", "rfc2136"},
        {"webnames", "webnamesru"}, {"webnamesru", "webnames"}};
    char path[PROGRAM_PATH_MAX];
    if (!host_program_find(&this_host, host_program_named("lego"), path)) return false;
    auto_fd int lego = open(path, O_RDONLY | O_CLOEXEC);
    if (lego < 0 || lego_binary_has_provider(lego, provider)) return false;
    for (size_t i = 0; i < array_len(aliases); i++)
        if (str_eq(provider, aliases[i][0]) && lego_binary_has_provider(lego, aliases[i][1]))
            return false;
    return lego_binary_has_provider(lego, "exec");
}

static bool is_needed_for_feature(const struct host_program *p, const char *feature) {
    return *feature ? str_eq(p->feature, feature) : !host_program_is_optional(p);
}

/* Runs in the thread pool. */
static void find_missing_programs(void *ctx) {
    struct programs_query *q = ctx;
    Orlop__ProgramsResponse *r = &q->response;
    orlop__programs_response__init(r);
    r->missing = q->list;
    r->package_manager = package_manager_name(package_manager_find(""));
    for (size_t i = 0; host_programs[i].name && !q->call.cancelled; i++) {
        const struct host_program *p = &host_programs[i];
        if (!is_needed_for_feature(p, q->request->feature) ||
            !host_program_is_missing(&this_host, p, q->versions[i]))
            continue;
        orlop__missing_program__init(&q->missing[i]);
        q->missing[i].name = p->name;
        q->missing[i].version = q->versions[i];
        r->missing[r->n_missing++] = &q->missing[i];
    }
    r->lacks_dns_provider =
        *q->request->dns_provider && lego_lacks_provider(q->request->dns_provider);
}

static void programs_query_free(struct programs_query *q) {
    arena_fini(&q->arena);
    mem_free(q);
}

static void respond_with_missing_programs(void *ctx) {
    struct programs_query *q = ctx;
    struct bus_stream *stream = pending_call_detach_stream(&q->call);
    if (stream) bus_respond_pb(stream, &q->response.base);
    programs_query_free(q);
}

void programs_handle_missing_query(struct core *core, struct bus_stream *stream,
                                   const uint8_t *body, size_t len) {
    struct err err = {0};
    struct programs_query *q = core_require_alloc(mem_zalloc(sizeof *q));
    arena_init(&q->arena, PROGRAMS_REQUEST_BYTES);
    q->request = arena_unpack(&q->arena, &orlop__programs_request__descriptor, body, len);
    int r = q->request ? workq_check_queue_limit(&core->threads[CORE_QUERIES], "", &err)
                       : err_say(&err, -EINVAL, "invalid request for programs");
    if (r < 0) {
        bus_fail(stream, -r, "%s", err.text);
        programs_query_free(q);
        return;
    }
    pending_call_accept(&q->call, stream);
    core_queue_job(core, CORE_QUERIES, "", find_missing_programs, respond_with_missing_programs, q);
}
