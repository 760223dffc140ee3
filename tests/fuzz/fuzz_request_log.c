// SPDX-License-Identifier: Apache-2.0
/* A line that HAProxy logs, and a file of the request log. The results of a search are printable, and form a message that
 * the scheduler can decode. */
#include <string.h>

#include "agent/traffic/request_line.h"
#include "agent/traffic/request_log.h"
#include "scratch.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void parse_line(struct span text) {
    struct request_line line;
    if (!request_line_parse(text, &line)) return;
    ensure(line.time_ms >= 0 && (line.status == 0 || (line.status >= 100 && line.status <= 999)));
    const struct span fields[] = {line.termination, line.server, line.client,
                                  line.method,      line.host,   line.path};
    for (size_t i = 0; i < array_len(fields); i++)
        ensure(fields[i].at >= text.at && fields[i].at + fields[i].len <= text.at + text.len);
}

static void search_file(const struct buf *lines) {
    auto_free char *dir = scratch_path("requests");
    Orlop__RouteLogsRequest query = ORLOP__ROUTE_LOGS_REQUEST__INIT;
    Orlop__RouteLogs found;
    size_t len;
    SCOPED_ARENA(a, 16 << 20);
    query.app = (char[]){"shop"};
    query.tail = 3;
    ensure(request_log_append(dir, query.app, lines, 1) == 0);
    ensure(request_log_search(dir, &query, &a, &found) == 0 && found.n_requests <= query.tail);
    for (size_t i = 0; i < found.n_requests; i++) {
        const Orlop__RequestRecord *r = found.requests[i];
        const char *fields[] = {r->service, r->client,  r->method,     r->host,
                                r->path,    r->backend, r->termination};
        for (size_t k = 0; k < array_len(fields); k++) ensure(!strpbrk(fields[k], "\033\r\n"));
    }
    auto_free uint8_t *packed = pb_pack(&found.base, &len);
    ensure(packed && arena_unpack(&a, found.base.descriptor, packed, len));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct buf lines;
    parse_line((struct span){(const char *) data, size});
    buf_init(&lines, REQUEST_LOG_FILE_BYTES);
    if (size && buf_add(&lines, data, size) == 0) search_file(&lines);
    buf_fini(&lines);
    return 0;
}
