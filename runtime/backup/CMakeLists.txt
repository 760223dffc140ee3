# Moves snapshot trees to and from a restic repository.
add_library(orlop_backup STATIC import.c layout.c restic.c restic_messages.c view.c view_mount.c)
target_link_libraries(orlop_backup PUBLIC orlop_snapshot orlop_pb PRIVATE orlop_tree)
