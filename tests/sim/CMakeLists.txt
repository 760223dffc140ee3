# The product's own objects on simulated libuv, bus, clock, heap, disk, keeper and network: symbols
# defined here are found first, so that the archives' members of the same names are never pulled.
file(GLOB sources CONFIGURE_DEPENDS *.c)
add_executable(sim ${sources})
target_link_libraries(sim PRIVATE orlop_options orlop_test_options orlop_test_state orlop_test_fit orlop_agent
  orlop_scheduler)
# A part of proto/base/fd.c, the rest of which is as it is.
target_link_options(sim PRIVATE -Wl,--wrap=fd_replace_file)
# releases.c
target_link_options(sim PRIVATE -Wl,--wrap=sched_propose_one,--wrap=release_job_def)
# standby.c
target_link_options(sim PRIVATE -Wl,--wrap=tree_transfer_begin)
# agent.c
target_link_options(sim PRIVATE -Wl,--wrap=asession_applied)
# Each check looks at the few kinds of entry or change that concern it.
set_source_files_properties(check_state.c keeper.c PROPERTIES COMPILE_OPTIONS -Wno-switch-enum)

# The first range is in the first tier; the others are small enough for the merge gate's budget. tests/full/list has the long form.
foreach(range IN ITEMS 1-300 301-750 751-1500 1501-3000)
  add_test(NAME sim/seeds-${range} COMMAND sim --seeds ${range})
  set_tests_properties(sim/seeds-${range} PROPERTIES LABELS sim TIMEOUT 3600 # on what others leave
    ENVIRONMENT GLIBC_TUNABLES=glibc.malloc.hugetlb=1) # huge pages: a tenth of the time
endforeach()
# Seeds of the long form that once failed.
foreach(seed IN ITEMS 19799 28585)
  add_test(NAME sim/seed-${seed} COMMAND sim --seed ${seed})
  set_tests_properties(sim/seed-${seed} PROPERTIES LABELS sim)
endforeach()
add_test(NAME sim/standby COMMAND sim --standby --seeds 1-100)
set_tests_properties(sim/standby PROPERTIES LABELS sim TIMEOUT 3600)
add_test(NAME sim/scenarios COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_scripts.sh $<TARGET_FILE:sim>)
set_tests_properties(sim/scenarios PROPERTIES LABELS sim TIMEOUT 1200)

add_subdirectory(raft)
