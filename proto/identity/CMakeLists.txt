# see identity.h
add_library(orlop_identity STATIC age.c age_cipher.c passphrase.c age_text.c cert.c client_tls.c container_id.c state_reset.c identity.c members.c role.c seal.c route_cert.c token.c)
target_link_libraries(orlop_identity PUBLIC orlop_options orlop_base64 orlop_proto PRIVATE PkgConfig::libcrypto)
