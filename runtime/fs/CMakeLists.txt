# Files and folders as a tar and back, for both ends of `orlop cp`.
target_sources(orlop_base PRIVATE walk.c)

add_library(orlop_tree STATIC copy.c pack.c filter.c tar.c unpack.c)
target_link_libraries(orlop_tree PUBLIC orlop_options orlop_base)
