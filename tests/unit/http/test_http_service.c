// SPDX-License-Identifier: Apache-2.0
/* The specification of a Swarm service as an app, and back. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "cli/docker/service.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

struct made {
    struct arena arena;
    Orlop__App *app;
    struct err err;
};

/* With ' for ". */
static json_t *parse(const char *quoted) {
    auto_free char *text = mem_strdup(quoted);
    for (char *p = text; *p; p++)
        if (*p == '\'') *p = '"';
    json_t *j = json_loads(text, 0, NULL);
    assert_non_null(j);
    return j;
}

/* BODY is taken. */
static void make(struct made *m, json_t *body) {
    *m = (struct made){0};
    arena_init(&m->arena, 64 << 20);
    json_t *spec = schema_validate(body, swarm_service_schema, &m->err), *warnings = json_array();
    if (spec && swarm_spec_to_app(spec, &m->arena, &m->app, warnings, &m->err) < 0) m->app = NULL;
    json_decref(warnings);
    json_decref(spec);
    json_decref(body);
}

/* One of each, as it is shown. */
static const char full[] =
    "{'Name':'shop_web','Labels':{'l':'$v'},'Mode':{'Replicated':{'Replicas':0}},"
    "'UpdateConfig':{'Parallelism':0,'Delay':1000000,'FailureAction':'rollback',"
    "'Monitor':2000000,'MaxFailureRatio':0.25,'Order':'start-first'},"
    "'RollbackConfig':{'Parallelism':2,'Delay':0,'FailureAction':'continue',"
    "'Monitor':3000000,'MaxFailureRatio':0.0,'Order':'stop-first'},"
    "'EndpointSpec':{'Mode':'vip','Ports':[{'Protocol':'udp','TargetPort':53,"
    "'PublishedPort':5353,'PublishMode':'host'}]},"
    "'TaskTemplate':{'ForceUpdate':3,'Runtime':'container',"
    "'Networks':[{'Target':'front','Aliases':['web']}],"
    "'LogDriver':{'Name':'json-file','Options':{'max-file':'2'}},"
    "'Resources':{'Limits':{'NanoCPUs':1500000000,'MemoryBytes':67108864,'Pids':99},"
    "'Reservations':{'NanoCPUs':250000000,'MemoryBytes':33554432,'GenericResources':["
    "{'DiscreteResourceSpec':{'Kind':'gpu','Value':2}},"
    "{'DiscreteResourceSpec':{'Kind':'licence','Value':3}}]}},"
    "'RestartPolicy':{'Condition':'on-failure','Delay':5000000000,'MaxAttempts':3,"
    "'Window':9000000000},"
    "'Placement':{'Constraints':['node.role == manager'],'MaxReplicas':1,"
    "'Preferences':[{'Spread':{'SpreadDescriptor':'node.labels.zone'}}]},"
    "'ContainerSpec':{'Image':'nginx:1','Labels':{'a':'b'},'Command':['/e'],'Args':['$a'],"
    "'Env':['A=${B'],'Hostname':'h','Dir':'/w','User':'1:2','Groups':['5'],'Init':true,"
    "'TTY':true,'OpenStdin':true,'ReadOnly':true,'StopSignal':'SIGQUIT','StopGracePeriod':0,"
    "'Healthcheck':{'Test':['CMD','t'],'Interval':2000000000,"
    "'Retries':4},'Hosts':['10.0.0.2 db'],'OomScoreAdj':5,'Isolation':'default',"
    "'DNSConfig':{'Nameservers':['10.0.0.1'],'Search':['x.y'],'Options':['ndots:2']},"
    "'Sysctls':{'net.ipv4.ip_forward':'1'},'CapabilityAdd':['CAP_NET_ADMIN'],"
    "'CapabilityDrop':['ALL'],'Ulimits':[{'Name':'nofile','Soft':10,'Hard':20}],"
    "'Privileges':{'NoNewPrivileges':true,'Seccomp':{'Mode':'unconfined'}},"
    "'Secrets':[{'SecretID':'s','SecretName':'s',"
    "'File':{'Name':'key','UID':'1','GID':'2','Mode':256}}],"
    "'Configs':[{'ConfigID':'c','ConfigName':'c',"
    "'File':{'Name':'/etc/c','UID':'0','GID':'0','Mode':292}}],"
    "'Mounts':[{'Type':'volume','Source':'data','Target':'/data','VolumeOptions':{'NoCopy':true,"
    "'Labels':{'a':'b'},'DriverConfig':{'Options':{'type':'tmpfs',"
    "'device':'tmpfs'}}}},"
    "{'Type':'bind','Source':'/b','Target':'/b','ReadOnly':true,"
    "'BindOptions':{'Propagation':'rslave'}},"
    "{'Type':'tmpfs','Source':'','Target':'/t','TmpfsOptions':{'SizeBytes':4096,'Mode':448}}]}}}";

static void test_what_was_sent_is_shown(void **) {
    struct made m;
    make(&m, parse(full));
    assert_string_equal(m.err.text, "");
    json_t *sent = parse(full), *shown = swarm_render_spec(m.app, m.app->services[0]);
    auto_free char *a = json_dumps(sent, JSON_SORT_KEYS), *b = json_dumps(shown, JSON_SORT_KEYS);
    assert_string_equal(a, b);
    assert_true(m.app->services[0]->rollback->stop_first);
    json_decref(sent);
    json_decref(shown);
    arena_fini(&m.arena);
}

/* Else `docker service scale`, which sends back what it has read, would replace the tasks. */
static void test_what_is_shown_makes_the_same_app(void **) {
    static const char *const cases[] = {
        full, "{'Name':'a','TaskTemplate':{'ContainerSpec':{'Image':'b'}}}",
        "{'Name':'A.b','Mode':{'globalJob':{}},'Networks':[{'Target':'host'}],"
        "'TaskTemplate':{'ContainerSpec':{'Image':'b','Command':[''],'Hosts':['10.0.0.2 a  b'],"
        "'Healthcheck':{'Test':['NONE']},'Mounts':[{'Type':'volume','Target':'/a'}]}}}"};
    for (size_t i = 0; i < array_len(cases); i++) {
        struct made first, second;
        size_t n, k;
        make(&first, parse(cases[i]));
        assert_string_equal(first.err.text, "");
        make(&second, swarm_render_spec(first.app, first.app->services[0]));
        assert_string_equal(second.err.text, "");
        auto_free uint8_t *x = pb_pack(&first.app->base, &n), *y = pb_pack(&second.app->base, &k);
        assert_int_equal(n, k);
        assert_memory_equal(x, y, n);
        arena_fini(&first.arena);
        arena_fini(&second.arena);
    }
}

static void test_what_has_no_place_is_refused_by_its_name(void **) {
    static const char *const cases[][3] = {
        {"'Mode':{'Global':{},'Replicated':{}},", "", "Mode: "},
        {"'Mode':{'Replicated':{'Replicas':-1}},", "", "Mode.Replicated.Replicas must be"},
        {"'Mode':{'ReplicatedJob':{'MaxConcurrent':1,'TotalCompletions':2}},", "",
         "Mode.ReplicatedJob.MaxConcurrent"},
        {"'Labels':{'orlop.docker-api':'remove'},", "", "Labels: "},
        {"'EndpointSpec':{'Ports':[{'TargetPort':1,'Protocol':'sctp'}]},", "",
         "EndpointSpec.Ports: "},
        {"", ",'Env':['A={{.Service.ID}}']", "TaskTemplate.ContainerSpec.Env: templates"},
        {"", ",'Isolation':'hyperv'", "TaskTemplate.ContainerSpec.Isolation: only"},
        {"", ",'Privileges':{'CredentialSpec':{'File':'a'}}",
         "TaskTemplate.ContainerSpec.Privileges.CredentialSpec is not supported"},
        {"", ",'Secrets':[{'SecretID':'s'}]", "TaskTemplate.ContainerSpec.Secrets[0] needs"},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct made m;
        auto_free char *text =
            mem_printf("{'Name':'a',%s'TaskTemplate':{'ContainerSpec':{'Image':'b'%s}}}",
                       cases[i][0], cases[i][1]);
        make(&m, parse(text));
        if (m.app || !str_starts(m.err.text, cases[i][2]))
            fail_msg("%s: \"%s\"", cases[i][2], m.err.text);
        arena_fini(&m.arena);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_was_sent_is_shown),
        cmocka_unit_test(test_what_is_shown_makes_the_same_app),
        cmocka_unit_test(test_what_has_no_place_is_refused_by_its_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
