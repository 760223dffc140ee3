# Linked by the gateway and by the static orlop-guest.
add_library(orlop_http1 STATIC http1.c)
target_link_libraries(orlop_http1 PUBLIC orlop_options orlop_base)
