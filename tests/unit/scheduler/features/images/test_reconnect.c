// SPDX-License-Identifier: Apache-2.0
/* A node that reconnects while the others are searched for an image was not asked, so the image is not missing. */
#include <string.h>

#include "two_nodes.h"

/* Runs on the worker node's thread, and delays its response until the other node is back. */
static bool reconnect_other_node(struct bus_stream *, uint32_t method) {
    if (method != ORLOP__METHOD__IMAGE_RESOLVE) return false;
    two.taken.says = NULL;
    node_start(&two.own);
    for (int left = MEMBERS_PATIENCE_MS; left > 0 && !two.own.synced; left--) uv_sleep(1);
    return false;
}

static void disconnect_image_holder(void) {
    node_stop(&two.own);
    struct fake_node again = {.name = two.own.name, .digest = good};
    memcpy(again.url, two.own.url, sizeof again.url);
    two.own = again;
    two.taken.says = reconnect_other_node;
}

static void test_resolve_finds_the_image(void **state) {
    struct members *w = *state;
    disconnect_image_holder();
    const char *digest = resolve(w, w->root, ORLOP__IMAGE_REF__ASK__NEVER);
    assert_non_null(digest);
    assert_string_equal(digest, good);
}

int main(void) {
    const struct CMUnitTest tests[] = {TWO(test_resolve_finds_the_image)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
