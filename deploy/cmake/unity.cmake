# With ORLOP_UNITY, the product's files are compiled in groups, which read their headers once. unity_groups.awk has the rules.
# CMake's own UNITY_BUILD cannot undefine a file's macros before the next file.
if(NOT ORLOP_UNITY)
  return()
endif()

# Clashes that the groups cannot foresee are errors of the compiler or the linker. Rename, or add the file here.
set(compiled_alone
  agent/network/avoid.c # a test compiles it again, and also links its library
  runtime/keeper/stop.c) # its send() is not that of <sys/socket.h>
set(ordinary_targets orlop_base) # static programs link it without libuv, which some of its files need

# The groups are also computed before each build that follows an edit. Stale groups could merge two `static int x;` silently.
set(groups_file ${PROJECT_BINARY_DIR}/unity_groups.txt)
set(compute_groups ${CMAKE_CURRENT_LIST_DIR}/unity_groups ${groups_file})
execute_process(COMMAND ${compute_groups} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} COMMAND_ERROR_IS_FATAL ANY)
add_custom_command(OUTPUT ${groups_file} COMMAND ${compute_groups} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
  DEPENDS ${CMAKE_CURRENT_LIST_DIR}/unity_groups.awk DEPFILE ${groups_file}.d COMMENT "Checking the unity groups" VERBATIM)
add_custom_target(orlop_unity_groups DEPENDS ${groups_file})
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${groups_file})

# The targets of a directory and its subdirectories.
function(orlop_list_targets directory result)
  get_directory_property(targets DIRECTORY ${directory} BUILDSYSTEM_TARGETS)
  get_directory_property(children DIRECTORY ${directory} SUBDIRECTORIES)
  list(REMOVE_ITEM children ${PROJECT_SOURCE_DIR}/tests) # the product's objects must not depend on ORLOP_TESTS
  foreach(child IN LISTS children)
    orlop_list_targets(${child} below)
    list(APPEND targets ${below})
  endforeach()
  set(${result} ${targets} PARENT_SCOPE)
endfunction()

# The absolute paths of a target's sources.
function(orlop_list_sources target result)
  get_property(sources TARGET ${target} PROPERTY SOURCES)
  get_property(directory TARGET ${target} PROPERTY SOURCE_DIR)
  set(paths)
  foreach(source IN LISTS sources)
    cmake_path(ABSOLUTE_PATH source BASE_DIRECTORY ${directory} NORMALIZE)
    list(APPEND paths ${source})
  endforeach()
  set(${result} ${paths} PARENT_SCOPE)
endfunction()

# Replaces the target's grouped sources with one generated file for each group. Reads group_PATH, macros_PATH and uses_PATH.
function(orlop_unite target)
  get_property(sources TARGET ${target} PROPERTY SOURCES)
  orlop_list_sources(${target} paths)
  set(groups)
  foreach(source path IN ZIP_LISTS sources paths)
    set(group ${group_${path}})
    if(NOT group OR uses_${path} GREATER 1) # a program may link both targets
      continue()
    endif()
    foreach(property IN ITEMS COMPILE_DEFINITIONS COMPILE_FLAGS COMPILE_OPTIONS INCLUDE_DIRECTORIES OBJECT_DEPENDS)
      get_property(has_own_settings SOURCE ${path} TARGET_DIRECTORY ${target} PROPERTY ${property} SET)
      if(has_own_settings)
        break()
      endif()
    endforeach()
    if(NOT has_own_settings)
      list(APPEND groups ${group})
      list(APPEND members_${group} ${source})
      list(TRANSFORM macros_${path} REPLACE ".+" "#undef \\0\n" OUTPUT_VARIABLE undefine)
      string(APPEND text_${group} "#include \"${path}\"\n" ${undefine})
    endif()
  endforeach()

  list(REMOVE_DUPLICATES groups)
  get_property(directory TARGET ${target} PROPERTY BINARY_DIR)
  foreach(group IN LISTS groups)
    set(unit ${directory}/unity/${target}/${group}.c)
    file(CONFIGURE OUTPUT ${unit} CONTENT "${text_${group}}" @ONLY)
    list(REMOVE_ITEM sources ${members_${group}})
    list(PREPEND sources ${unit})
  endforeach()
  if(groups)
    set_property(TARGET ${target} PROPERTY SOURCES ${sources})
  endif()
endfunction()

block()
  file(STRINGS ${groups_file} rows)
  foreach(row IN LISTS rows)
    string(REPLACE " " ";" row ${row})
    list(POP_FRONT row group path)
    if(NOT path IN_LIST compiled_alone)
      set("group_${PROJECT_SOURCE_DIR}/${path}" ${group})
      set("macros_${PROJECT_SOURCE_DIR}/${path}" ${row})
    endif()
  endforeach()

  orlop_list_targets(${PROJECT_SOURCE_DIR} targets)
  foreach(target IN LISTS targets)
    orlop_list_sources(${target} paths)
    foreach(path IN LISTS paths)
      math(EXPR "uses_${path}" "${uses_${path}} + 1")
    endforeach()
  endforeach()

  list(REMOVE_ITEM targets ${ordinary_targets})
  foreach(target IN LISTS targets)
    orlop_unite(${target})
  endforeach()
endblock()
