add_library(orlop_confine STATIC confine.c)
target_link_libraries(orlop_confine PUBLIC orlop_base PRIVATE orlop_container PkgConfig::libseccomp)

add_library(orlop_confine_join STATIC join.c)
target_link_libraries(orlop_confine_join PUBLIC orlop_options orlop_base PRIVATE orlop_cgroup)

add_library(orlop_confine_devices STATIC devices.c)
target_link_libraries(orlop_confine_devices PUBLIC orlop_base PRIVATE orlop_cgroup)

add_library(orlop_confine_builder STATIC builder.c)
target_link_libraries(orlop_confine_builder PUBLIC orlop_base PRIVATE orlop_cgroup)
