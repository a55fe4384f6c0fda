# Put into the project of a release by ci/releases (CMAKE_PROJECT_norn_INCLUDE): once its CMakeLists.txt is read, today's
# norn-engine.so is added in place of its own. NORN_SEAM is the folder with today's net/module and engine/env/abi.
function(norn_release_engine)
  include(${NORN_SEAM}/net/module/engine_module.cmake)  # a release brings one of its own
  set_target_properties(norn-engine PROPERTIES OUTPUT_NAME norn-own-engine EXCLUDE_FROM_ALL ON)
  norn_engine_module(${NORN_SEAM} norn-todays-engine)
endfunction()
cmake_language(DEFER CALL norn_release_engine)
