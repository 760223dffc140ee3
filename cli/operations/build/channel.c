// SPDX-License-Identifier: Apache-2.0
#include "channel.h"

#include <arpa/inet.h>
#include <errno.h>

#include "metrics.pb-c.h"
#include "proto/base/mem.h"
#include "proto/bus/tunnel.h"

static void record_first_error(struct build_channel *ch, int code, const char *text) {
    if (!ch->err.code) (void) err_say(&ch->err, code, "%s", text);
}

static void on_data(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct build_channel *ch = ctx;
    SCOPED_ARENA(a, 4 * (size_t) TUNNEL_PIECE);
    const Orlop__PortForwardData *m =
        arena_unpack(&a, &orlop__port_forward_data__descriptor, body, len);
    bus_stream_hold(s);
    ch->credit += len;
    if (!m || (m->data.len && buf_add(&ch->in, m->data.data, m->data.len) < 0))
        record_first_error(ch, -EBADMSG, "the builder sent a malformed message");
    else if (m->eof)
        record_first_error(ch, -EPIPE, "the builder exited unexpectedly");
}

static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct build_channel *ch = ctx;
    ch->stream = NULL;
    if (!err->code || err->code == -ECONNRESET)
        record_first_error(ch, -ECONNRESET,
                           "lost the connection; run the command again to continue");
    else
        record_first_error(ch, err->code, err->text);
}

void build_channel_open(struct build_channel *ch, struct client *c, const Orlop__BuildNode *node) {
    static const struct bus_stream_ops ops = {.data = on_data, .closed = on_closed};
    *ch = (struct build_channel){.client = c};
    buf_init(&ch->in, BUILD_FRAME_MAX);
    buf_init(&ch->out, BUILD_FRAME_MAX);
    int r = client_request(c, ORLOP__BUILD_METHOD__BUILD_RUN, &node->base, &ops, ch, &ch->stream);
    if (r < 0) record_first_error(ch, r, err_text(r));
}

void build_channel_close(struct build_channel *ch) {
    if (ch->stream) bus_cancel(ch->stream);
    while (ch->stream) client_run_once(ch->client);
    buf_fini(&ch->in);
    buf_fini(&ch->out);
}

static void wait_for_event(struct build_channel *ch) {
    client_run_once(ch->client);
    if (client_interrupted(ch->client)) record_first_error(ch, -EINTR, "interrupted");
}

static void flush(struct build_channel *ch) {
    Orlop__PortForwardData m = ORLOP__PORT_FORWARD_DATA__INIT;
    for (size_t at = 0; at < ch->out.len && !ch->err.code;) {
        m.data.data = (uint8_t *) ch->out.data + at;
        m.data.len = ch->out.len - at < TUNNEL_PIECE ? ch->out.len - at : TUNNEL_PIECE;
        int r = bus_send_pb(ch->stream, &m.base);
        if (r == 0)
            at += m.data.len;
        else if (r == -EAGAIN || r == -EPIPE) /* on_closed follows EPIPE, with the cause */
            wait_for_event(ch);
        else
            record_first_error(ch, r, err_text(r));
    }
    ch->sent_bytes += ch->out.len;
    buf_reset(&ch->out);
}

int build_channel_send(struct build_channel *ch, const Orlop__BuildFrame *f) {
    size_t len;
    auto_free uint8_t *body = need(pb_pack(&f->base, &len));
    uint32_t header = htonl((uint32_t) len);
    (void) buf_add(&ch->out, &header, sizeof header);
    if (buf_add(&ch->out, body, len) < 0)
        record_first_error(ch, -EFBIG, "the Dockerfile, arguments and secrets are too large");
    if (ch->out.len >= TUNNEL_PIECE) flush(ch);
    return ch->err.code;
}

static bool has_frame(const struct buf *in, uint32_t *ret_len) {
    if (in->len < sizeof *ret_len) return false;
    memcpy(ret_len, in->data, sizeof *ret_len);
    *ret_len = ntohl(*ret_len);
    return in->len - sizeof *ret_len >= *ret_len;
}

/* Frames that arrived before an error are still delivered: they explain why the builder exited. */
const Orlop__BuildFrame *build_channel_receive(struct build_channel *ch, struct arena *a) {
    uint32_t len = 0;
    flush(ch);
    while (!has_frame(&ch->in, &len)) {
        if (ch->err.code) return NULL;
        if (ch->credit) bus_consumed(ch->stream, ch->credit);
        ch->credit = 0;
        wait_for_event(ch);
    }
    const Orlop__BuildFrame *f =
        arena_unpack(a, &orlop__build_frame__descriptor, ch->in.data + sizeof len, len);
    buf_consume(&ch->in, sizeof len + len);
    if (!f) record_first_error(ch, -EBADMSG, "the builder sent a malformed message");
    return f;
}
