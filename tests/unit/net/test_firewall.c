// SPDX-License-Identifier: Apache-2.0
/* What other programs' chains hold -> the commands that let our networks through, without a kernel. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <linux/netfilter.h>
#include <string.h>

#include "proto/base/str.h"
#include "runtime/net/firewall.h"

#define IPT(verb, chain, match, what)                                                              \
    verb " " chain " " match " -m comment --comment orlop:" what " -j ACCEPT\n"
#define IPT_FORWARD(verb)                                                                          \
    IPT(verb, "FORWARD", "-o ol+", "to") IPT(verb, "FORWARD", "-i ol+", "from")

struct chain_case {
    const char *name;
    struct firewall_chain chain;
    const char *rules[5]; /* as far as they matter: the comments */
    const char *wanted, *removed;
    bool cut_off;
    const char *cluster; /* NULL = as alone */
};

static const struct chain_case cases[] = {
    {"an empty chain that accepts stops nobody",
     {.tool = FIREWALL_IPTABLES, .hook = NF_INET_FORWARD, .table = "filter", .name = "FORWARD"},
     {0},
     "",
     "",
     false,
     NULL},
    {"Docker's start: policy DROP",
     {.tool = FIREWALL_IPTABLES,
      .hook = NF_INET_FORWARD,
      .table = "filter",
      .name = "FORWARD",
      .drops = true},
     {"-j DOCKER-USER"},
     "*filter\n" IPT_FORWARD("-I") "COMMIT\n",
     "",
     true,
     NULL},
    {"ours are first",
     {.tool = FIREWALL_IPTABLES, .hook = NF_INET_FORWARD, .table = "filter", .name = "FORWARD"},
     {"orlop:from", "orlop:to", "-j ufw-before-forward"},
     "",
     "*filter\n" IPT("-D", "FORWARD", "-i ol+", "from")
         IPT("-D", "FORWARD", "-o ol+", "to") "COMMIT\n",
     false,
     NULL},
    {"somebody has put his before ours",
     {.tool = FIREWALL_LEGACY, .hook = NF_INET_FORWARD, .table = "filter", .name = "FORWARD"},
     {"-j DOCKER-USER", "orlop:from", "orlop:to"},
     "*filter\n" IPT("-D", "FORWARD", "-i ol+", "from") IPT("-D", "FORWARD", "-o ol+", "to")
         IPT_FORWARD("-I") "COMMIT\n",
     "*filter\n" IPT("-D", "FORWARD", "-i ol+", "from")
         IPT("-D", "FORWARD", "-o ol+", "to") "COMMIT\n",
     false,
     NULL},
    {"alone in a chain that accepts, ours are no use",
     {.tool = FIREWALL_IPTABLES, .hook = NF_INET_LOCAL_OUT, .table = "filter", .name = "OUTPUT"},
     {"orlop:to"},
     "*filter\n" IPT("-D", "OUTPUT", "-o ol+", "to") "COMMIT\n",
     "*filter\n" IPT("-D", "OUTPUT", "-o ol+", "to") "COMMIT\n",
     false,
     NULL},
    {"of the host's services tasks get the names alone",
     {.tool = FIREWALL_NFT,
      .family = NFPROTO_INET,
      .hook = NF_INET_LOCAL_IN,
      .table = "mine",
      .name = "in",
      .drops = true},
     {"orlop:dns-tcp"},
     "delete rule inet mine in handle 100\n"
     "insert rule inet mine in iifname \"ol*\" tcp dport 53 accept comment \"orlop:dns-tcp\"\n"
     "insert rule inet mine in iifname \"ol*\" udp dport 53 accept comment \"orlop:dns-udp\"\n",
     "delete rule inet mine in handle 100\n",
     true,
     "delete rule inet mine in handle 100\n"
     "insert rule inet mine in udp dport 7671-7672 accept comment \"orlop:frames\"\n"
     "insert rule inet mine in iifname \"ol*\" tcp dport 53 accept comment \"orlop:dns-tcp\"\n"
     "insert rule inet mine in iifname \"ol*\" udp dport 53 accept comment \"orlop:dns-udp\"\n"},
    {"frames of other machines are none of a machine's business that is alone",
     {.tool = FIREWALL_IPTABLES,
      .hook = NF_INET_LOCAL_OUT,
      .table = "filter",
      .name = "OUTPUT",
      .drops = true},
     {"orlop:to", "orlop:frames"},
     "*filter\n" IPT("-D", "OUTPUT", "-o ol+", "to")
         IPT("-D", "OUTPUT", "-p udp --dport 7671:7672", "frames")
             IPT("-I", "OUTPUT", "-o ol+", "to") "COMMIT\n",
     "*filter\n" IPT("-D", "OUTPUT", "-o ol+", "to")
         IPT("-D", "OUTPUT", "-p udp --dport 7671:7672", "frames") "COMMIT\n",
     false,
     ""},
};

static void test_plan_puts_ours_first(void **) {
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct firewall_chain c = cases[i].chain;
        for (size_t k = 0; k < 5 && cases[i].rules[k]; k++)
            firewall__record_scanned_rule(&c, cases[i].rules[k], strlen(cases[i].rules[k]),
                                          100 + k);
        if (firewall_allows_orlop_traffic(&c, FIREWALL_ALONE) == cases[i].cut_off)
            fail_msg("%s: cut off?", cases[i].name);
        const char *texts[] = {cases[i].removed, cases[i].wanted,
                               cases[i].cluster ? cases[i].cluster : cases[i].wanted};
        for (int wanted = FIREWALL_NOTHING; wanted <= FIREWALL_CLUSTER; wanted++) {
            struct buf out;
            buf_init(&out, FIREWALL_TEXT_MAX);
            firewall_write_update_commands(&c, wanted, &out);
            if (!str_eq(buf_str(&out), texts[wanted]))
                fail_msg("%s: wanted=%d:\n%s", cases[i].name, wanted, buf_str(&out));
            buf_fini(&out);
        }
    }
}

/* Nobody else may write into its table: it is asked itself. */
static void test_plan_asks_firewalld(void **) {
    for (size_t n_ours = 0; n_ours < 2; n_ours++)
        for (int wanted = 0; wanted < 2; wanted++) {
            struct firewall_chain c = {
                .tool = FIREWALL_FIREWALLD, .hook = NF_INET_FORWARD, .n_ours = n_ours};
            struct buf out;
            buf_init(&out, FIREWALL_TEXT_MAX);
            firewall_write_update_commands(&c, wanted, &out);
            const char *text = n_ours == (size_t) wanted ? ""
                               : wanted                  ? "--add-interface"
                                                         : "--remove-interface";
            assert_string_equal(buf_str(&out), text);
            buf_fini(&out);
        }
}

/* More than there can be of ours: a user who copied them. */
static void test_rules_beyond_the_limit_are_others(void **) {
    struct firewall_chain c = {.tool = FIREWALL_IPTABLES, .hook = NF_INET_FORWARD};
    for (int i = 0; i < 3 * FIREWALL_OURS_MAX; i++)
        firewall__record_scanned_rule(&c, "orlop:to", 8, 1);
    assert_int_equal(c.n_ours, FIREWALL_OURS_MAX);
    assert_int_equal(c.n_rules, 3 * FIREWALL_OURS_MAX);
    struct buf out;
    buf_init(&out, FIREWALL_TEXT_MAX);
    firewall_write_update_commands(&c, true, &out);
    assert_int_equal(buf_error(&out), 0);
    buf_fini(&out);
}

static void test_closer_is_named_with_his_own_command(void **) {
    static const struct {
        struct firewall_chain chain;
        const char *name, *command;
    } closers[] = {
        {{.tool = FIREWALL_IPTABLES, .hook = NF_INET_FORWARD, .drops = true}, NULL, NULL},
        {{.tool = FIREWALL_IPTABLES, .hook = NF_INET_LOCAL_IN}, NULL, NULL},
        {{.tool = FIREWALL_IPTABLES, .hook = NF_INET_LOCAL_IN, .drops = true, .ufw = true},
         "ufw",
         "ufw allow PORT/PROTOCOL"},
        {{.tool = FIREWALL_LEGACY, .hook = NF_INET_LOCAL_IN, .drops = true},
         "iptables-legacy",
         "iptables-legacy -I INPUT -p PROTOCOL --dport PORT -j ACCEPT"},
        {{.tool = FIREWALL_NFT, .table = "t", .name = "c", .hook = NF_INET_LOCAL_IN, .drops = true},
         "nftables",
         "nft insert rule ip t c PROTOCOL dport PORT accept"},
        {{.tool = FIREWALL_FIREWALLD, .hook = NF_INET_FORWARD},
         "firewalld",
         "firewall-cmd --add-port=PORT/PROTOCOL"},
    };
    for (size_t i = 0; i < sizeof closers / sizeof *closers; i++) {
        struct firewall f = {.chains = {closers[i].chain}, .n = 1};
        struct firewall_closer c;
        assert_int_equal(firewall_closer(&f, &c), closers[i].name != NULL);
        if (!closers[i].name) continue;
        assert_string_equal(c.name, closers[i].name);
        assert_string_equal(c.command, closers[i].command);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_plan_puts_ours_first),
        cmocka_unit_test(test_plan_asks_firewalld),
        cmocka_unit_test(test_rules_beyond_the_limit_are_others),
        cmocka_unit_test(test_closer_is_named_with_his_own_command),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
