# see README.md
add_library(orlop_bus STATIC bus.c bytes.c conn.c http_worker.c endpoint.c frame.c mailbox.c peer_limits.c queues.c relay.c stream.c tls.c tls_pipe.c
  wire.c)
target_link_libraries(orlop_bus PUBLIC orlop_options orlop_identity PkgConfig::libuv PRIVATE nng::nng
  PkgConfig::libssl)

# Keeps the identity of a bus good, by asking over it.
add_library(orlop_renewal STATIC renewal.c)
target_link_libraries(orlop_renewal PUBLIC orlop_options orlop_bus orlop_identity)
