# The store, and the way to the process that reads archives for it.
add_library(orlop_image STATIC alias.c maintenance.c prune.c commit.c config.c digest.c disk.c json.c export.c fetcher.c eviction.c gc.c import.c index.c limits.c manifest.c
  partial.c platform.c blob_list.c process.c pull.c pull_blob.c push.c query.c remove.c quota.c stage.c store.c users.c worker.c)
target_link_libraries(orlop_image PUBLIC orlop_base
  PRIVATE orlop_tree PkgConfig::jansson PkgConfig::libcrypto)
add_subdirectory(archive)
