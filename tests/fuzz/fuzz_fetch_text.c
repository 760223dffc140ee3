// SPDX-License-Identifier: Apache-2.0
/* What a registry, a person and a machine's files say about images: a challenge, a token, an image's name, an index;
 * settings, certificates, NO_PROXY. */
#include <fcntl.h>
#include <stdint.h>

#include "proto/base/mem.h"
#include "runtime/fetch/auth.h"
#include "runtime/fetch/certificate.h"
#include "runtime/fetch/challenge.h"
#include "runtime/fetch/proxy.h"
#include "runtime/fetch/settings.h"
#include "runtime/image/platform.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void read_index(const char *text, size_t n) {
    enum image_media media;
    struct image_index_doc doc = {0};
    struct image_platform own;
    char there[160];
    image__platform_of_host(&own);
    if (image__document_kind(text, n, "index", &media, NULL) < 0 ||
        image__index_parse(text, n, "index", &doc, NULL) < 0)
        return;
    const struct image_descriptor *best = image__platform_choose(&doc, &own);
    ensure(!best || (best >= doc.entries && best < doc.entries + doc.n));
    image__platform_format_list(&doc, there, sizeof there);
    image__index_doc_fini(&doc);
}

static void read_files(const uint8_t *data, size_t n) {
    static int nowhere = -1;
    struct fetch_settings settings = {0};
    struct fetch_endpoint endpoints[FETCH_ENDPOINTS_MAX];
    char *text = mem_alloc(n + 1), *certificates = mem_alloc(n + 1);
    if (nowhere < 0) nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (!text || !certificates) return;
    memcpy(text, data, n);
    memcpy(certificates, data, n);
    text[n] = certificates[n] = 0;
    if (fetch_settings_parse(&text, n, "file", &settings, NULL) == 0) {
        size_t found = fetch_endpoints(&settings, "quay.io", endpoints);
        ensure(found && found <= FETCH_ENDPOINTS_MAX && !endpoints[found - 1].mirror);
    }
    fetch_settings_fini(&settings);
    ensure(fetch_write_valid_certs_as_pem(&certificates, n, nowhere) >= 0);
    mem_free(text);
    mem_free(certificates);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n) {
    struct fetch_challenge c;
    struct image_platform p;
    auto_free char *text = mem_strndup((const char *) data, n);
    auto_free char *token = NULL;
    auto_free char *full = NULL;
    char hex[IMAGE_HEX_MAX];
    if (!text || n > 64 << 10) return 0;
    read_files(data, n);
    n = strlen(text);
    (void) fetch_no_proxy_matches(text, "reg.lan", "5000");
    fetch_challenge_parse(text, &c);
    ensure(c.bearer || (!*c.realm && !*c.service));
    (void) auth_parse_token_response(text, n, &token, NULL);
    if (image_name_parse(text, &full, hex, NULL) == 0)
        ensure(strchr(full, '/') && strrchr(full, ':'));
    (void) image__platform_parse(text, &p, NULL);
    read_index(text, n);
    return 0;
}
