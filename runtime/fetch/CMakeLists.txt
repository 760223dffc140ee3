# Everything but main: tests link it.
add_library(orlop_fetch_core STATIC address.c auth.c blob.c bucket.c registry_error.c certificate.c chain.c challenge.c endpoint.c http.c manifest.c
  proxy.c push.c registry.c retry.c serve.c settings.c trust.c webhook.c)
target_link_libraries(orlop_fetch_core PUBLIC orlop_image orlop_base
  PRIVATE orlop_identity PkgConfig::libcurl PkgConfig::jansson PkgConfig::libcrypto PkgConfig::libssl)

add_library(orlop_fetch_jobs STATIC id_token.c job.c oidc.c pull_requests.c)
target_link_libraries(orlop_fetch_jobs PUBLIC orlop_fetch_core orlop_arena orlop_pb PkgConfig::jansson
  PRIVATE PkgConfig::cjose PkgConfig::libcrypto)

add_executable(orlop-fetch acme.c acme_client.c lego.c lego_endpoint.c main.c)
target_link_libraries(orlop-fetch PRIVATE orlop_fetch_jobs orlop_confine orlop_identity
  PkgConfig::libcurl PkgConfig::jansson PkgConfig::libcrypto PkgConfig::libssl)
install(TARGETS orlop-fetch RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/orlop)
