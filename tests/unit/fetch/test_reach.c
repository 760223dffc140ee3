// SPDX-License-Identifier: Apache-2.0
/* Where a pull may ask: what only this machine reaches is not for tenants, nor for a registry from afar. */
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <unistd.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "rig.h"
#include "runtime/fetch/manifest.h"

static void test_loopback_is_told_by_the_host(void **) {
    assert_true(http_is_loopback("http://localhost:5001/token"));
    assert_true(http_is_loopback("http://[::1]:5001/token"));
    assert_false(http_is_loopback("http://localhost:x@tokens.example/token"));
}

/* Where a registry from afar sends us, to a server of ours here, is reached without the proxy. */
static void test_a_proxy_opens_no_way_to_this_machine(void **) {
    static const struct reply script[] = {{.to = "GET /", .head = JSON, .body = MANIFEST}, {0}};
    static const char *const names[] = {"none_at_all", "http_proxy", "https_proxy", "ALL_PROXY"};
    for (size_t i = 0; i < array_len(names); i++) {
        struct rig *r = mem_alloc(sizeof *r);
        struct fetch_reply found;
        rig_start(r, script);
        (void) snprintf(r->registry.endpoints[0].host, FETCH_HOST_MAX, "reg.example");
        assert_int_equal(setenv(names[i], r->registry.endpoints[0].url, 1), 0);
        int code = fetch_manifest(&r->line, r->fd, &found, &r->err);
        assert_int_equal(unsetenv(names[i]), 0);
        if (code != -EACCES || !strstr(r->err.text, "is local to this node"))
            fail_msg("%s: %d %s", names[i], code, r->err.text);
        rig_end(r);
        mem_free(r);
    }
}

/* Whoever names it, unless the machine's own settings do, too. */
static void test_a_tenant_has_nothing_asked_that_only_this_machine_reaches(void **) {
    enum { NOBODY, MIRROR, SETTINGS, CERTIFICATES, WAYS };
    static const struct reply script[] = {{.to = "GET /", .head = JSON, .body = MANIFEST}, {0}};
    for (int by = NOBODY; by < WAYS; by++) {
        struct rig *r = mem_alloc(sizeof *r);
        struct fetch_reply found;
        rig_start(r, script);
        r->image.foreign = true;
        r->registry.endpoints[0].mirror = by == MIRROR;
        r->registry.endpoints[0].named = by == SETTINGS;
        r->registry.trust.named = by == CERTIFICATES;
        int code = fetch_manifest(&r->line, r->fd, &found, &r->err);
        assert_int_equal(code, by ? 0 : -EACCES);
        if (!by && !strstr(r->err.text, "/etc/docker/certs.d/127.0.0.1:"))
            fail_msg("%s", r->err.text);
        server_stop(&r->server);
        assert_int_equal(server_count(&r->server, "GET /"), by != NOBODY);
        registry_conn_fini(&r->line);
        registry_fini(&r->registry);
        server_free(&r->server);
        close(r->fd);
        mem_free(r);
    }
}

/* What REGISTRY, an address, is to a tenant, with whatever ways there are to it. */
static void expect_barred(const char *registry) {
    static const struct reply script[] = {{.to = "GET ", .head = JSON, .body = MANIFEST}, {0}};
    struct rig *r = mem_alloc(sizeof *r);
    struct fetch_reply found;
    rig_start(r, script);
    r->image.foreign = true;
    struct fetch_endpoint *e = &r->registry.endpoints[0];
    (void) snprintf(e->host, sizeof e->host, "%s", registry);
    (void) snprintf(e->url, sizeof e->url, "http://%s", registry);
    assert_int_equal(setenv("http_proxy", r->server.host, 1), 0);
    int code = fetch_manifest(&r->line, r->fd, &found, &r->err);
    assert_int_equal(unsetenv("http_proxy"), 0);
    if (code != -EACCES || !strstr(r->err.text, "tenants may use only public registries"))
        fail_msg("%s: %d %s", registry, code, r->err.text);
    rig_end(r);
    mem_free(r);
}

static void test_a_proxy_opens_no_private_network_to_a_tenant(void **) {
    expect_barred("10.1.2.3:5000");
    expect_barred("[fd00::1]:5000");
}

#define OWN_ADDRESS "93.184.216.34"

/* With OWN_ADDRESS on loopback. For the last tests: they stay there. */
static void enter_own_network(void) {
    struct ifreq lo = {.ifr_name = "lo", .ifr_flags = IFF_UP};
    struct ifreq one = {.ifr_name = "lo:1"};
    const struct sockaddr_in own = {.sin_family = AF_INET, .sin_addr = {htonl(0x5db8d822)}};
    if (geteuid() != 0 || unshare(CLONE_NEWNET) < 0) skip();
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    memcpy(&one.ifr_addr, &own, sizeof own);
    assert_int_equal(ioctl(fd, SIOCSIFFLAGS, &lo), 0);
    assert_int_equal(ioctl(fd, SIOCSIFADDR, &one), 0);
    close(fd);
}

/* A machine may have an address that all the world reaches; what listens there need not be for all the world. */
static void test_a_tenant_has_nothing_asked_by_the_machines_own_address(void **) {
    enter_own_network();
    assert_int_equal(setenv("no_proxy", "*", 1), 0);
    expect_barred(OWN_ADDRESS ":5000");
    expect_barred("93.184.216.35:5000"); /* its own, too, but reached from the other one */
    expect_barred("[::ffff:93.184.216.35]:5000");
    assert_int_equal(unsetenv("no_proxy"), 0);
}

/* S, by the name reg.example. HOSTS is /etc/hosts. */
static int ask_by_name(struct http *h, int hosts, const struct server *s) {
    static struct fetch_response answer;
    const char *port = strchr(s->host, ':');
    struct err err = {0};
    char url[64];
    assert_int_equal(lseek(hosts, 0, SEEK_SET), 0);
    assert_true(dprintf(hosts, "%-16.*s reg.example\n", (int) (port - s->host), s->host) > 0);
    (void) snprintf(url, sizeof url, "http://reg.example%s/", port);
    return http_request_with_redirects(h, &(struct http_call){.url = url}, &answer, &err);
}

/* Its owner says what the name means, each time anew. A registry that is here may be known by a name, too. */
static void test_the_name_of_a_registry_from_afar_leads_not_to_this_machine(void **) {
    static const struct reply script[] = {{.to = "GET /", .head = JSON, .body = "{}"}, {0}};
    struct server far, near;
    enter_own_network();
    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0) skip();
    assert_int_equal(mount("none", "/etc", "tmpfs", 0, NULL), 0); /* not every root has that file */
    int hosts = open("/etc/hosts", O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    assert_true(hosts >= 0);
    assert_int_equal(setenv("no_proxy", "*", 1), 0);
    server_start_at(&far, script, OWN_ADDRESS);
    server_start(&near, script);
    while (str_eq(strchr(far.host, ':'), strchr(near.host, ':'))) { /* libcurl remembers by port */
        server_stop(&near);
        server_free(&near);
        server_start(&near, script);
    }
    for (int afar = 0; afar < 2; afar++) {
        struct http_options o = {.patience = fetch_retry_default, .host = "reg.example"};
        struct http *h;
        assert_int_equal(http_new(&o, &h), 0);
        assert_int_equal(ask_by_name(h, hosts, afar ? &far : &near), 0);
        assert_int_equal(ask_by_name(h, hosts, &near), afar ? -EACCES : 0);
        http_free(h);
    }
    assert_int_equal(unsetenv("no_proxy"), 0);
    server_stop(&far);
    server_stop(&near);
    assert_int_equal(server_count(&near, "GET /"), 2);
    server_free(&far);
    server_free(&near);
    close(hosts);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_loopback_is_told_by_the_host),
        cmocka_unit_test(test_a_proxy_opens_no_way_to_this_machine),
        cmocka_unit_test(test_a_tenant_has_nothing_asked_that_only_this_machine_reaches),
        cmocka_unit_test(test_a_proxy_opens_no_private_network_to_a_tenant),
        cmocka_unit_test(test_a_tenant_has_nothing_asked_by_the_machines_own_address),
        cmocka_unit_test(test_the_name_of_a_registry_from_afar_leads_not_to_this_machine),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
