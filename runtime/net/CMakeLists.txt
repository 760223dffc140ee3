# A program for the kernel, which is a machine of its own; it becomes a part of ours.
set(fastpath ${CMAKE_CURRENT_BINARY_DIR}/fastpath.bpf.o)
if(CMAKE_SYSROOT) # its path would make releases irreproducible
  set(map_sysroot -fdebug-prefix-map=${CMAKE_SYSROOT}=/sysroot)
endif()
add_custom_command(OUTPUT ${fastpath}
  COMMAND clang -target bpf -mcpu=v3 -O2 -g -Wall -Wextra -Werror
          -fdebug-compilation-dir=. -fdebug-prefix-map=${PROJECT_SOURCE_DIR}=. --sysroot=${CMAKE_SYSROOT}/ -I${CMAKE_SYSROOT}/usr/include/${CMAKE_LIBRARY_ARCHITECTURE}
          ${map_sysroot} -c ${CMAKE_CURRENT_SOURCE_DIR}/fastpath.bpf.c -o ${fastpath}
  DEPENDS fastpath.bpf.c fastpath_shared.h probe_frame.h VERBATIM)
set_property(SOURCE fastpath_load.c APPEND PROPERTY OBJECT_DEPENDS ${fastpath})
set_property(SOURCE fastpath_load.c APPEND PROPERTY COMPILE_DEFINITIONS FASTPATH_OBJECT="${fastpath}")
orlop_embeds(fastpath_load.c)
# The agent's side: everything but attach.c, which is the keeper's.
add_library(orlop_net STATIC reinject.c conntrack.c devices.c ct_quota.c fastpath.c fastpath_load.c fastpath_maps.c fastpath_flows.c fastpath_attach.c firewall.c firewall_legacy.c firewall_rule.c firewall_scan.c ct_flush.c link_remove.c listeners.c ifname.c net.c netlink.c nft.c overlay.c
  overlay_netlink.c iproute.c rules.c rules_chains.c state.c state_change.c state_peers.c state_view.c uplink.c watch.c
  egress_filter.c egress_rules.c multicast.c nft_set.c wireguard.c)
target_link_libraries(orlop_net PUBLIC orlop_options orlop_base orlop_proto PkgConfig::libmnl
  PRIVATE PkgConfig::libbpf)
target_sources(orlop_net PRIVATE probe_socket.c rules_encryption.c)
add_dependencies(orlop_net orlop-nft)
target_sources(orlop_net PRIVATE ipv6_forwarding.c ipv6_routes.c net_link.c rules_family.c state_ipv6.c subnet_check.c)
