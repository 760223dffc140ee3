// SPDX-License-Identifier: Apache-2.0
/* The schema of POST /containers/create. */
#include "create_parts.h"

const struct shape create_health_shape[] = {
    {"Test", SHAPE_TEXTS, NULL},
    {"Interval Timeout StartPeriod StartInterval Retries", SHAPE_COUNT, NULL},
    {0}};

const struct shape create_ulimit_shape[] = {
    {"Name", SHAPE_TEXT, NULL}, {"Soft Hard", SHAPE_INTEGER, NULL}, {0}};

static const struct shape bind_options[] = {
    {"Propagation", SHAPE_TEXT, NULL},
    {"NonRecursive CreateMountpoint ReadOnlyNonRecursive ReadOnlyForceRecursive", SHAPE_FLAG, NULL},
    {0}};

const struct shape create_driver_shape[] = {
    {"Name", SHAPE_TEXT, NULL}, {"Options", SHAPE_PAIRS, NULL}, {0}};

static const struct shape volume[] = {{"NoCopy", SHAPE_FLAG, NULL},
                                      {"Labels", SHAPE_PAIRS, NULL},
                                      {"Subpath", SHAPE_TEXT, NULL},
                                      {"DriverConfig", SHAPE_OBJECT, create_driver_shape},
                                      {0}};

static const struct shape tmpfs[] = {{"SizeBytes Mode", SHAPE_COUNT, NULL}, {0}};

const struct shape create_mount_shape[] = {{"Type Source Target Consistency", SHAPE_TEXT, NULL},
                                           {"ReadOnly", SHAPE_FLAG, NULL},
                                           {"BindOptions", SHAPE_OBJECT, bind_options},
                                           {"VolumeOptions", SHAPE_OBJECT, volume},
                                           {"TmpfsOptions", SHAPE_OBJECT, tmpfs},
                                           {0}};

static const struct shape addresses[] = {{"IPv4Address", SHAPE_TEXT, NULL}, {0}};

/* Its last row is what Docker itself says of an endpoint: clients that make a container anew send it back. */
const struct shape create_endpoint_shape[] = {
    {"IPAMConfig", SHAPE_OBJECT, addresses},
    {"Aliases Links", SHAPE_TEXTS, NULL},
    {"MacAddress", SHAPE_TEXT, NULL},
    {"DriverOpts", SHAPE_PAIRS, NULL},
    {"NetworkID EndpointID Gateway IPAddress IPPrefixLen IPv6Gateway GlobalIPv6Address "
     "GlobalIPv6PrefixLen DNSNames GwPriority",
     SHAPE_ANY, NULL},
    {0}};

const struct shape create_restart_shape[] = {
    {"Name", SHAPE_TEXT, NULL}, {"MaximumRetryCount", SHAPE_COUNT, NULL}, {0}};

static const struct shape endpoint = {"", SHAPE_OBJECT, create_endpoint_shape};
static const struct shape networking[] = {{"EndpointsConfig", SHAPE_MAP, &endpoint}, {0}};
static const struct shape binding[] = {{"HostIp HostPort", SHAPE_TEXT, NULL}, {0}};
static const struct shape bindings = {"", SHAPE_OBJECTS, binding};
static const struct shape texts = {"", SHAPE_TEXTS, NULL}, empty = {"", SHAPE_OBJECT, NULL};
static const struct shape device[] = {
    {"PathOnHost PathInContainer CgroupPermissions", SHAPE_TEXT, NULL}, {0}};
static const struct shape device_request[] = {
    {"Driver", SHAPE_TEXT, NULL},     {"Count", SHAPE_INTEGER, NULL},
    {"DeviceIDs", SHAPE_TEXTS, NULL}, {"Capabilities", SHAPE_LIST, &texts},
    {"Options", SHAPE_PAIRS, NULL},   {0}};
static const struct shape weight[] = {
    {"Path", SHAPE_TEXT, NULL}, {"Weight", SHAPE_COUNT, NULL}, {0}};
static const struct shape rate[] = {{"Path", SHAPE_TEXT, NULL}, {"Rate", SHAPE_COUNT, NULL}, {0}};
static const struct shape logging[] = {
    {"Type", SHAPE_TEXT, NULL}, {"Config", SHAPE_PAIRS, NULL}, {0}};

static const struct shape host[] = {
    {"NetworkMode PidMode IpcMode UTSMode UsernsMode CgroupnsMode CgroupParent Runtime Isolation "
     "VolumeDriver CpusetCpus CpusetMems ContainerIDFile",
     SHAPE_TEXT, NULL},
    {"Memory MemoryReservation MemorySwap MemorySwappiness OomScoreAdj NanoCpus CpuShares CpuQuota "
     "CpuPeriod PidsLimit ShmSize BlkioWeight KernelMemory",
     SHAPE_INTEGER, NULL},
    {"OomKillDisable ReadonlyRootfs Privileged Init AutoRemove PublishAllPorts", SHAPE_FLAG, NULL},
    {"Binds DeviceCgroupRules SecurityOpt GroupAdd Dns DnsOptions DnsSearch ExtraHosts Links "
     "VolumesFrom",
     SHAPE_TEXTS, NULL},
    {"CapAdd CapDrop", SHAPE_WORDS, NULL},
    {"StorageOpt Sysctls Annotations Tmpfs", SHAPE_PAIRS, NULL},
    {"PortBindings", SHAPE_MAP, &bindings},
    {"Mounts", SHAPE_OBJECTS, create_mount_shape},
    {"Ulimits", SHAPE_OBJECTS, create_ulimit_shape},
    {"Devices", SHAPE_OBJECTS, device},
    {"DeviceRequests", SHAPE_OBJECTS, device_request},
    {"BlkioWeightDevice", SHAPE_OBJECTS, weight},
    {"BlkioDeviceReadBps BlkioDeviceWriteBps BlkioDeviceReadIOps BlkioDeviceWriteIOps",
     SHAPE_OBJECTS, rate},
    {"RestartPolicy", SHAPE_OBJECT, create_restart_shape},
    {"LogConfig", SHAPE_OBJECT, logging},
    {"ConsoleSize", SHAPE_ANY, NULL},
    {0}};

const struct shape create_shape[] = {
    {"Image Hostname Domainname User WorkingDir StopSignal MacAddress", SHAPE_TEXT, NULL},
    {"name platform", SHAPE_TEXT, NULL}, /* dockerode sends its query in the body, too */
    {"StopTimeout", SHAPE_INTEGER, NULL},
    {"Tty OpenStdin StdinOnce AttachStdin AttachStdout AttachStderr NetworkDisabled", SHAPE_FLAG,
     NULL},
    {"ArgsEscaped OnBuild Shell", SHAPE_ANY, NULL}, /* of an image's Config, for builds alone */
    {"Env", SHAPE_TEXTS, NULL},
    {"Cmd Entrypoint", SHAPE_WORDS, NULL},
    {"Labels", SHAPE_PAIRS, NULL},
    {"ExposedPorts Volumes", SHAPE_MAP, &empty},
    {"Healthcheck", SHAPE_OBJECT, create_health_shape},
    {"HostConfig", SHAPE_OBJECT, host},
    {"NetworkingConfig", SHAPE_OBJECT, networking},
    {0}};
