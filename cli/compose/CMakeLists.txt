add_library(orlop_compose STATIC builds.c watch.c canon.c canon_service.c check.c command.c decrypt.c dotenv.c env_import.c extends.c file.c
  find.c frozen_files.c include.c interpolate.c issues.c json_schema.c keys.c load.c
  manifest.c manifest_content.c manifest_deploy.c manifest_devices.c manifest_isolation.c manifest_join.c manifest_limits.c
  manifest_canary.c manifest_logging.c manifest_mounts.c manifest_periodic.c manifest_snapshot.c manifest_policy.c zone_file.c
  manifest_egress.c manifest_route_options.c manifest_routes.c manifest_traefik.c traefik_rule.c
  traefik_labels.c traefik_merge.c traefik_middlewares.c traefik_redirect.c
  manifest_ports.c manifest_runtime.c manifest_seccomp.c manifest_service.c merge.c network_options.c node.c normalize.c owner.c path.c pin.c ports.c print.c
  profiles.c unsupported.c resolve.c scalar.c schema.c schema_extension.c select.c validate.c values.c variables.c
  manifest_pre_start.c pre_start.c sops.c sops_env.c origins.c stored.c volumes.c yaml.c)
target_link_libraries(orlop_compose PUBLIC orlop_options orlop_base orlop_proto PkgConfig::yaml_0_1
  PkgConfig::jansson PkgConfig::libcrypto m)
target_include_directories(orlop_compose PUBLIC ${PROJECT_SOURCE_DIR})
