# Leaf library: libc only.
add_library(orlop_base STATIC budget.c buf.c copy.c err.c fd.c host.c image_name.c log.c machine_id.c map.c mem.c nearest.c paths.c program.c reach.c reach_look.c siphash.c storelog.c str.c sys.c text.c user.c words.c)
target_include_directories(orlop_base PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(orlop_base PUBLIC orlop_options)

# What waits for the disk, beside a loop.
add_library(orlop_lane STATIC lane.c)
target_link_libraries(orlop_lane PUBLIC orlop_options orlop_base PkgConfig::libuv)
