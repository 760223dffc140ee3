# The store of snapshots.
add_library(orlop_snapshot STATIC capture.c capture_listing.c chunks.c cipher.c content.c thread_pool.c digest.c stat_cache.c listing.c pack.c reflink.c restore.c restore_attrs.c scan.c
  base_tree.c block_hashes.c delta.c live.c loose.c pack_delta.c patch.c patch_capture.c references.c store.c sweep.c tag_table.c tree_file.c)
target_link_libraries(orlop_snapshot PUBLIC orlop_options orlop_base PRIVATE PkgConfig::libcrypto PkgConfig::libzstd)
