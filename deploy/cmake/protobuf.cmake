# orlop_protobuf(TARGET FILE.proto...): a static library of what protoc-c makes of them.
find_program(PROTOC_C NAMES protoc-c protoc REQUIRED) # protobuf-c 1.5.1 deprecates protoc-c in favour of a plugin for protoc
# protobuf-c's options, and the file that they import. Both are the same for every architecture.
find_path(PROTOBUF_C_PROTO_DIR protobuf-c/protobuf-c.proto REQUIRED CMAKE_FIND_ROOT_PATH_BOTH)
find_path(PROTOBUF_PROTO_DIR google/protobuf/descriptor.proto REQUIRED CMAKE_FIND_ROOT_PATH_BOTH)

function(orlop_protobuf target)
  set(sources)
  set(out ${PROJECT_BINARY_DIR}/generated/proto)
  set(copies ${PROJECT_BINARY_DIR}/generated/schema)
  file(MAKE_DIRECTORY ${out})

  # Only the build's copies have the option const_strings, so other users of the schemas do not need protobuf-c's import.
  set(options ${PROJECT_SOURCE_DIR}/deploy/cmake/protobuf_options.txt)
  foreach(proto IN LISTS ARGN)
    set(schema ${CMAKE_CURRENT_SOURCE_DIR}/schema/${proto})
    get_filename_component(name ${proto} NAME_WE)
    add_custom_command(
      OUTPUT ${out}/${name}.pb-c.c ${out}/${name}.pb-c.h
      COMMAND ${CMAKE_COMMAND} -E make_directory ${copies}/${name}
      COMMAND ${CMAKE_COMMAND} -E cat ${schema} ${options} > ${copies}/${name}/${proto}
      # Each copy has its own directory, so that imports resolve to the originals and do not race with other commands.
      COMMAND ${PROTOC_C} --proto_path=${copies}/${name} --proto_path=${CMAKE_CURRENT_SOURCE_DIR}/schema
        --proto_path=${PROTOBUF_C_PROTO_DIR} --proto_path=${PROTOBUF_PROTO_DIR} --c_out=${out} ${copies}/${name}/${proto}
      DEPENDS ${schema} ${options})
    list(APPEND sources ${out}/${name}.pb-c.c ${out}/${name}.pb-c.h)
  endforeach()
  add_library(${target} STATIC ${sources})
  target_link_libraries(${target} PRIVATE orlop_generated_options)
  target_include_directories(${target} SYSTEM PUBLIC ${PROJECT_BINARY_DIR}/generated
    ${PROJECT_BINARY_DIR}/generated/proto ${libprotobuf_c_INCLUDE_DIRS})
endfunction()
