# Put into the project of a release by ci/releases (CMAKE_PROJECT_norn_INCLUDE): once its CMakeLists.txt is read, today's
# norn-engine.so is added, in place of its own since 0.2.0, and its libraries are compiled as today's are: neighbouring sources as one,
# a third of the time. NORN_SEAM is the folder with today's net/module and engine/env/abi, NORN_GROUPS today's ci/cmake/together.cmake.
function(norn_release_together)
  if(COMMAND norn_together)  # it does so by itself
    return()
  endif()
  include(${NORN_GROUPS})
  norn_precompiled(common "${COMMON_HEADERS}" -fPIC)
  get_property(TARGETS DIRECTORY PROPERTY BUILDSYSTEM_TARGETS)
  list(FILTER TARGETS INCLUDE REGEX "^(engine_.*|net)$")
  foreach(TARGET ${TARGETS})
    get_target_property(TYPE ${TARGET} TYPE)
    if(TYPE STREQUAL "STATIC_LIBRARY")
      get_target_property(SOURCES ${TARGET} SOURCES)
      norn_together(SOURCES 8 ${SOURCES})
      norn_use_precompiled(${TARGET} common ${SOURCES})
      set_property(TARGET ${TARGET} PROPERTY SOURCES ${SOURCES})
      cmake_path(REPLACE_FILENAME NORN_GROUPS compile_group OUTPUT_VARIABLE LAUNCHER)
      set_property(TARGET ${TARGET} PROPERTY CXX_COMPILER_LAUNCHER ${LAUNCHER} ${CMAKE_CXX_COMPILER_LAUNCHER})
      target_compile_options(${TARGET} PRIVATE -Wno-error)  # it had no warnings when it was compiled file by file
    endif()
  endforeach()
endfunction()
cmake_language(DEFER CALL norn_release_together)
function(norn_release_engine)
  include(${NORN_SEAM}/net/module/engine_module.cmake)  # a release brings one of its own
  if(TARGET norn-engine)
    set_target_properties(norn-engine PROPERTIES OUTPUT_NAME norn-own-engine EXCLUDE_FROM_ALL ON)
  endif()
  norn_engine_module(${NORN_SEAM} norn-todays-engine)
endfunction()
cmake_language(DEFER CALL norn_release_engine)
