// SPDX-License-Identifier: Apache-2.0
/* From whom a node gets an image that others have, or get. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>

#include "scheduler/features/images/image_sources.h"

enum { NODES = 100 };

/* NODE gets it; from whom. As spread.c does it. */
static struct holder *get(struct image_sources *h, const char *node) {
    bool busy;
    struct holder *from = image_sources_choose(h, node, "", 0, &busy);
    if (!from) return NULL;
    struct holder *self = image_sources_add(h, node);
    holder_ref(from);
    holder_ref(self);
    from->gives++;
    self->from = from;
    return from;
}

static void has_got_it(struct holder *self) {
    struct holder *from = self->from;
    self->from = NULL;
    from->gives--;
    holder_unref(from);
    holder_unref(self);
}

static struct holder *row(struct image_sources *h, const char *node) {
    return image_sources_add(h, node);
}

static void end(struct image_sources *h) {
    list_each_entry (struct holder, v, &h->all, link)
        if (v->from) has_got_it(v);
    image_sources_fini(h);
    assert_true(list_empty(&h->all));
}

static void test_each_new_one_is_a_source_at_once(void **) {
    struct image_sources h;
    image_sources_init(&h);
    assert_null(get(&h, "b"));
    (void) row(&h, "a");
    assert_string_equal(get(&h, "b")->node, "a");
    assert_string_equal(get(&h, "c")->node, "b");
    assert_string_equal(get(&h, "d")->node, "c");
    has_got_it(row(&h, "b"));
    assert_string_equal(get(&h, "e")->node,
                        "a"); /* two give to nobody, and this one has all of it */
    end(&h);
}

/* However many want it at once: nobody gives to more than he can, nor waits for a whole crowd. */
static void test_a_hundred_get_it_at_once(void **) {
    struct image_sources h;
    char name[16];
    image_sources_init(&h);
    (void) row(&h, "first");
    for (int i = 0; i < NODES; i++) {
        snprintf(name, sizeof name, "n%d", i);
        assert_non_null(get(&h, name));
    }
    list_each (it, &h.all) {
        const struct holder *v = list_entry(it, struct holder, link);
        unsigned away = 0;
        assert_true(v->gives <= IMAGE_SOURCES_UPLOADS_MAX);
        for (; v->from; v = v->from) away++;
        assert_true(away <= IMAGE_SOURCES_CHAIN_MAX);
        assert_string_equal(v->node, "first");
    }
    end(&h);
}

/* B's source is lost: C, who waits for B, cannot help. */
static void test_nobody_gets_it_from_who_waits_for_him(void **) {
    struct image_sources h;
    bool busy;
    image_sources_init(&h);
    struct holder *a = row(&h, "a");
    (void) get(&h, "b");
    (void) get(&h, "c");
    image_sources_drop(a);
    assert_null(image_sources_choose(&h, "b", "a", 0, &busy));
    assert_false(busy);
    (void) row(&h, "d");
    assert_string_equal(image_sources_choose(&h, "b", "a", 0, &busy)->node, "d");
    end(&h);
}

static void test_who_has_failed_is_asked_last(void **) {
    struct image_sources h;
    bool busy;
    image_sources_init(&h);
    (void) row(&h, "a");
    assert_string_equal(image_sources_choose(&h, "x", "a", 0, &busy)->node, "a");
    row(&h, "old")->by_scheduler = true;
    assert_string_equal(image_sources_choose(&h, "x", "", 0, &busy)->node, "a");
    assert_string_equal(image_sources_choose(&h, "x", "a", 0, &busy)->node, "old");
    row(&h, "a")->failed = 100; /* it gives something else, perhaps */
    row(&h, "b")->gives = IMAGE_SOURCES_UPLOADS_MAX - 1;
    assert_string_equal(image_sources_choose(&h, "x", "", 0, &busy)->node, "b");
    image_sources_drop(row(&h, "b"));
    assert_string_equal(image_sources_choose(&h, "x", "", 0, &busy)->node, "a");
    row(&h, "old")->not_before_ms = row(&h, "a")->not_before_ms = 5;
    assert_null(image_sources_choose(&h, "x", "", 4, &busy));
    assert_true(busy);
    assert_non_null(image_sources_choose(&h, "x", "", 5, &busy));
    assert_false(busy);
    end(&h);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_new_one_is_a_source_at_once),
        cmocka_unit_test(test_a_hundred_get_it_at_once),
        cmocka_unit_test(test_nobody_gets_it_from_who_waits_for_him),
        cmocka_unit_test(test_who_has_failed_is_asked_last),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
