# norn: one target a rung. A rung is a folder; what it may include is what its target links (ci/checks/check_includes.py
# holds the same table). Sources are found by name, so adding a file never touches this one:
#   foo.cc  library   foo_test.cc, foo_property_test.cc  tests   foo_fuzz.cc  libFuzzer   foo_bench.cc  benchmark
cmake_minimum_required(VERSION 4.4)
if(CMAKE_SOURCE_DIR STREQUAL CMAKE_CURRENT_SOURCE_DIR)  # by default, the build that is tested and measured
  if(NOT DEFINED ENV{CMAKE_BUILD_TYPE})
    set(CMAKE_BUILD_TYPE Release CACHE STRING "Release or Debug")
  endif()
  set(CMAKE_CXX_FLAGS_RELEASE "-O2 -g1" CACHE STRING "flags of a release build")
endif()
project(norn CXX)

if(NOT (CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 16)
   AND NOT (CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 22))
  message(FATAL_ERROR "norn needs GCC 16, or clang 22 with the library of GCC 16. ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_ID} "
                      "${CMAKE_CXX_COMPILER_VERSION}. Name another compiler in CXX, and use a new build directory.")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # there are none, and a scan preprocesses every source
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

option(NORN_TESTS "build the tests" ON)
option(NORN_WERROR "warnings of gcc 16 and clang 22, the compilers of the gate, are errors" OFF)
option(NORN_FUZZ "build the libFuzzer targets too (clang only)" OFF)
option(NORN_PLANTS "compile the planted mistakes of engine/base/plant.h in (norn-sim run --plant ID)" OFF)
option(NORN_EXAMPLE "compile the example of a family in, engine/families/example" OFF)
option(NORN_THOROUGH "optimise the tests, and let sanitizers check all that they can: twice the time to compile" OFF)
set(NORN_SANITIZE "" CACHE STRING "empty, address or thread")

find_program(CCACHE ccache)
if(CCACHE)
  # Paths relative to the checkout: a clone in another folder finds what this one compiled. What a file depends on is taken from
  # the compiler's own list: a tenth of a cold build less than preprocessing each file first. A precompiled header differs in
  # each run of the compiler; EXTSUM has ccache look at the checksum of its text instead.
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1
      CCACHE_PCH_EXTSUM=1 CCACHE_SLOPPINESS=pch_defines,time_macros ${CCACHE})
endif()

# The engine is also linked as a shared object, for the simulator (net/module).
if(NOT NORN_SANITIZE)
  add_compile_options(-fPIC -fno-semantic-interposition)
endif()

add_compile_options(-Wall -Wextra -ffp-contract=off -fno-omit-frame-pointer)
add_compile_options(-Wno-cpp)  # Debian's Abseil includes <ciso646>, which has a #warning
# Another compiler, or its libraries, can warn of more. That is not to stop ci/start or ci/test.
if(NORN_WERROR AND "${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}" MATCHES "^(GNU 16|Clang 22)\\.")
  add_compile_options(-Werror)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # These depend on what is inlined, and so on which files are compiled together: gcc sees faults in the standard library that are
  # not there. They do not end a build, but ci/test --gate fails on them (ci/checks/check_warnings.py).
  foreach(WARNING array-bounds restrict stringop-overflow stringop-overread maybe-uninitialized free-nonheap-object)
    if(PROJECT_IS_TOP_LEVEL)
      add_compile_options(-Wno-error=${WARNING})
    else()  # -O3, the default of a release build, prints pages of them
      add_compile_options(-Wno-${WARNING})
    endif()
  endforeach()
  add_compile_options(--param=ggc-min-heapsize=786432)  # KiB; the compiler collects its garbage less often
endif()
if(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)
  # A char is signed, as on x86, so that both order and hash bytes alike. Notes on the calling conventions of older compilers are off.
  add_compile_options(-fsigned-char -Wno-psabi)
endif()
# The same bytes from any checkout folder: ccache hits across worktrees, and traces carry no machine's paths.
add_compile_options(-ffile-prefix-map=${PROJECT_SOURCE_DIR}/=)
if(NOT NORN_THOROUGH)  # the options of tests, which spend their time in the optimised code of the libraries
  set(NORN_UNOPTIMISED -O0)
endif()
if(NORN_SANITIZE STREQUAL "address")
  add_compile_options(-fsanitize=address,undefined -fno-sanitize-recover=all)
  add_link_options(-fsanitize=address,undefined)
  if(CMAKE_CXX_COMPILER_ID MATCHES Clang AND NOT NORN_THOROUGH)
    # Half the code to compile. A bad pointer is still found where it is used; unoptimised code has its heap and globals checked.
    add_compile_options(-fsanitize-address-outline-instrumentation -fno-sanitize=null,alignment,object-size,pointer-overflow,vptr,function)
    list(APPEND NORN_UNOPTIMISED -mllvm -asan-stack=0 -fno-sanitize-address-use-after-scope)
  endif()
elseif(NORN_SANITIZE STREQUAL "thread")
  add_compile_options(-fsanitize=thread)
  add_link_options(-fsanitize=thread)
endif()
if(PROJECT_IS_TOP_LEVEL)  # links norn-sim in 0.5 s, others in 2 s, and test programs with sanitizers are several times as large
  include(CheckLinkerFlag)
  check_linker_flag(CXX -fuse-ld=mold NORN_MOLD)
  if(NORN_MOLD)
    set(CMAKE_LINKER_TYPE MOLD)
    # Of the copies of an inline function the first is linked: the libraries' optimised one, and not that of a test.
    string(REPLACE "<OBJECTS> -o <TARGET> <LINK_LIBRARIES>" "<LINK_LIBRARIES> <OBJECTS> -o <TARGET> <LINK_LIBRARIES>"
           CMAKE_CXX_LINK_EXECUTABLE "${CMAKE_CXX_LINK_EXECUTABLE}")
  endif()
endif()

include_directories(${PROJECT_SOURCE_DIR})
include(ci/cmake/libraries.cmake)
if(fmt_VERSION VERSION_GREATER_EQUAL 12)  # with that pragma in a precompiled header, gcc's intrinsics do not compile at -O0
  add_compile_options(-DFMT_USE_OPTIMIZE_PRAGMA=0)
endif()
if(NORN_TESTS)
  enable_testing()
endif()

# A name of theirs is another one in a header that a neighbour includes; they are compiled by themselves.
set(NORN_ALONE engine/families/json/document_type.cc scenarios/tools/minimise/minimise_main.cc
    engine/structs/score_tree.cc engine/cluster/vote/fitting_voters.cc scenarios/tools/serve/served_cluster.cc
    scenarios/tools/explain/log_lines.cc scenarios/tools/explain/check/run_logs.cc
    scenarios/testbed/checkers/standalone/actions.cc scenarios/testbed/checkers/history/ledger.cc scenarios/testbed/checkers/history/model_commands.cc
    scenarios/testbed/checkers/history/timeline.cc engine/base/slot_set_property_test.cc faults/injector_test.cc
    scenarios/tools/explain/clocks_test.cc engine/cluster/member/member_old_peers_test.cc
    engine/cluster/view/slot_orders_test.cc engine/cluster/view/topology_test.cc engine/families/geo/geo_model_test.cc
    engine/cluster/view/topology_property_test.cc engine/cluster/bus/norn_words_test.cc)
# Beside their neighbours, gcc merges two sizes of InlinedVector and then warns of their bounds.
list(APPEND NORN_ALONE engine/search/text/text_index.cc engine/exec/memory/growth.cc)
include(ci/cmake/together.cmake)
list(PREPEND CMAKE_CXX_COMPILER_LAUNCHER ${PROJECT_SOURCE_DIR}/ci/cmake/compile_group)
if(CMAKE_CROSSCOMPILING)
  list(PREPEND CMAKE_CXX_COMPILER_LAUNCHER env NORN_LD=${CMAKE_LINKER})
endif()
if(NORN_PCH)
  norn_precompiled(common "${COMMON_HEADERS}" "")
  norn_precompiled(fuzzed "${COMMON_HEADERS}" -fsanitize=fuzzer-no-link)
endif()
if(NORN_PCH AND NORN_TESTS)
  norn_precompiled(testing "${COMMON_HEADERS};gtest/gtest.h;gmock/gmock.h;rapidcheck.h;rapidcheck/gtest.h" "${NORN_UNOPTIMISED}"
                   GTest::gmock rapidcheck)
endif()
# norn_own_precompiled(NAME HEADERS RUNG...): those rungs also get these headers of norn precompiled, which most of their sources include.
# That saves gcc a third of its time for them, and clang too little to pay for itself.
function(norn_own_precompiled NAME HEADERS)
  if(NORN_PCH AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND NOT NORN_EXAMPLE)
    norn_precompiled(${NAME} "${COMMON_HEADERS};${HEADERS}" "-I${PROJECT_SOURCE_DIR}" Boost::context OpenSSL::Crypto norn::xxhash)
    foreach(RUNG ${ARGN})
      set(NORN_PRECOMPILED_${RUNG} ${NAME} PARENT_SCOPE)
    endforeach()
  endif()
endfunction()
norn_own_precompiled(commands "engine/command/command.h;engine/command/arguments.h;engine/command/errors.h;engine/command/typed_key.h"
                     engine_families engine_metrics engine_exec engine_node)
norn_own_precompiled(services "engine/node/node.h;net/cluster/cluster_view.h;net/replication/replication.h" net server)
norn_own_precompiled(simulation "scenarios/testbed/checkers/history/history.h;scenarios/testbed/spec/scenario.h;sim/world.h" scenarios)
# norn_use_precompiled_of(TARGET RUNG SOURCE...)
function(norn_use_precompiled_of TARGET RUNG)
  if(NORN_PRECOMPILED_${RUNG})
    norn_use_precompiled(${TARGET} ${NORN_PRECOMPILED_${RUNG}} ${ARGN})
  else()
    norn_use_precompiled(${TARGET} common ${ARGN})
  endif()
endfunction()

# Of each property; ci/nightly draws more.
set(NORN_CASES 100)
if(NORN_SANITIZE)  # which takes ten times as long for each
  set(NORN_CASES 10)
endif()
if(NORN_THOROUGH)
  set(NORN_CASES 25)
endif()
set(NORN_CASES_engine_cluster 25)  # each is a whole cluster

# norn_rung(FOLDER [lib ...]): the library of one folder, and beside it one test binary, fuzzers and benchmarks.
# The target's name is the folder with slashes as underscores (engine/base -> engine_base). Folders within it that are no
# rungs of their own are in NORN_PARTS_<name>.
file(GLOB NORN_PARTS_engine_families CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/engine/families/*)
list(FILTER NORN_PARTS_engine_families EXCLUDE REGEX "\\.[a-z]+$")
if(NORN_EXAMPLE)
  add_compile_definitions(NORN_EXAMPLE)
else()
  list(REMOVE_ITEM NORN_PARTS_engine_families engine/families/example)
endif()
set(NORN_PARTS_engine_cluster engine/cluster/names engine/cluster/view engine/cluster/slots engine/cluster/vote
    engine/cluster/bus engine/cluster/file engine/cluster/member engine/cluster/flight engine/cluster/commands)
set(NORN_PARTS_engine_env engine/env/abi)
set(NORN_PARTS_engine_node engine/node/apply engine/node/writes engine/node/storage)
set(NORN_PARTS_engine_persist engine/persist/aof)
# The first five are compiled together with engine/exec itself, so that the path of a command is inlined across them.
set(NORN_PARTS_engine_exec engine/exec/admit engine/exec/run engine/exec/group engine/exec/memory engine/exec/wait
    engine/exec/partition engine/exec/partition/locks engine/exec/partition/copies engine/exec/summary engine/exec/indexes)
set(NORN_PARTS_engine_search engine/search/text engine/search/dialect engine/search/graphs engine/search/hybrid engine/search/spelling
    engine/search/base engine/search/vectors)
file(GLOB_RECURSE NORN_PARTS_net CONFIGURE_DEPENDS LIST_DIRECTORIES true RELATIVE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/net/*.md)
list(FILTER NORN_PARTS_net EXCLUDE REGEX "\\.md$|/module$|/testdata$")
set(NORN_PARTS_server server/env server/process server/tools server/local server/main)
file(GLOB_RECURSE NORN_PARTS_scenarios CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/scenarios/*.cc)
list(TRANSFORM NORN_PARTS_scenarios REPLACE "/[^/]+$" "")
list(REMOVE_DUPLICATES NORN_PARTS_scenarios)
# Which types and commands there are: lower rungs ask, and the list of all families knows. These objects go into each program that has
# the families, so that no library names a higher one, and the test of a lower rung is built without them. NORN_TEST_LIBS_<name>: what
# its tests need beyond their own rung.
set(NORN_CATALOGUE ${PROJECT_SOURCE_DIR}/engine/families/catalog/catalog.cc ${PROJECT_SOURCE_DIR}/engine/families/catalog/table.cc)
set(NORN_TEST_LIBS_engine_command engine_families)
set(NORN_TEST_LIBS_engine_persist engine_families)
set(NORN_TEST_LIBS_engine_session engine_families)
# The stories and tools are a third of the code, and a run spends its time in the engine: they compile in 60% of the time of -O2.
if(CMAKE_BUILD_TYPE STREQUAL Release)
  set(NORN_LESS_OPTIMISED -O1)
  # In gcc for x86, -O2 implies these flags, and a header that was precompiled with them is refused without them.
  include(CheckCXXCompilerFlag)
  check_cxx_compiler_flag(-munroll-only-small-loops NORN_UNROLLS_SMALL_LOOPS)
  if(NORN_UNROLLS_SMALL_LOOPS)
    list(APPEND NORN_LESS_OPTIMISED -munroll-only-small-loops -mvzeroupper)
  endif()
endif()
set(NORN_OPTIONS_scenarios ${NORN_LESS_OPTIMISED})
# Likewise the parts of the server that no command on keys runs through.
set(NORN_RARELY_RUN "/engine/(config|elastic|shared_config|cluster/(commands|file))/"
    "/net/(backup/(archive|archiver|store|tool)|compare|services/(elastic|meter|sentinel|shared_config)|status/(model|tool))/"
    "/server/local/")
list(JOIN NORN_RARELY_RUN "|" NORN_RARELY_RUN)
set(NORN_GROUP_SOURCES_MAX 36)  # gcc needs about 1.5 GB for that many
function(norn_rung FOLDER)
  string(REPLACE "/" "_" NAME ${FOLDER})
  set(SOURCES)
  foreach(PART ${FOLDER} ${NORN_PARTS_${NAME}})
    file(GLOB FOUND CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${PART}/*.cc)
    list(APPEND SOURCES ${FOUND})
    file(GLOB FOUND CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${PART}/*.plants)  # so that a new one is noticed
  endforeach()
  set(TESTS ${SOURCES})
  list(FILTER TESTS INCLUDE REGEX "_test\\.cc$")
  set(FUZZERS ${SOURCES})
  list(FILTER FUZZERS INCLUDE REGEX "_fuzz\\.cc$")
  set(BENCHES ${SOURCES})
  list(FILTER BENCHES INCLUDE REGEX "_bench\\.cc$")
  set(MAINS ${SOURCES})
  list(FILTER MAINS INCLUDE REGEX "_main\\.cc$")
  list(FILTER SOURCES EXCLUDE REGEX "_(test|fuzz|bench|main)\\.cc$")
  list(REMOVE_ITEM SOURCES ${NORN_CATALOGUE})
  if(SOURCES)
    set(FUZZED)
    if(NORN_FUZZ)
      norn_fuzzed(FUZZED "${FUZZERS}" ${SOURCES})
    endif()
    list(REMOVE_ITEM SOURCES "" ${FUZZED})
    set(RARE ${SOURCES})
    list(FILTER RARE INCLUDE REGEX "${NORN_RARELY_RUN}")
    list(REMOVE_ITEM SOURCES "" ${RARE})
    norn_together(RARE ${NORN_GROUP_SOURCES_MAX} ${RARE})
    set_property(SOURCE ${RARE} APPEND PROPERTY COMPILE_OPTIONS ${NORN_LESS_OPTIMISED})
    norn_together(SOURCES ${NORN_GROUP_SOURCES_MAX} ${SOURCES})
    list(APPEND SOURCES ${RARE})
    norn_together(FUZZED ${NORN_GROUP_SOURCES_MAX} ${FUZZED})
    add_library(${NAME} STATIC ${SOURCES} ${FUZZED})
    norn_use_precompiled_of(${NAME} ${NAME} ${SOURCES})
    set_property(SOURCE ${SOURCES} APPEND PROPERTY COMPILE_OPTIONS ${NORN_OPTIONS_${NAME}})
    norn_guide_fuzzers(${NAME} ${FUZZED})
    target_link_libraries(${NAME} PUBLIC ${ARGN})
  else()
    add_library(${NAME} INTERFACE)
    target_link_libraries(${NAME} INTERFACE ${ARGN})
  endif()
  if(NORN_TESTS AND TESTS)
    norn_together(TESTS 20 ${TESTS})
    set_property(SOURCE ${TESTS} APPEND PROPERTY COMPILE_OPTIONS ${NORN_UNOPTIMISED})
    add_executable(${NAME}_test ${TESTS})
    norn_use_precompiled(${NAME}_test testing ${TESTS})
    target_link_libraries(${NAME}_test PRIVATE ${NAME} rapidcheck GTest::gmock GTest::gtest_main
                          ${NORN_TEST_LIBS_${NAME}})
    # Whole programs: ci/stages/unit_tests.py reads from ctest what there is, and runs them in parts. Property tests draw the same cases
    # every time; run a binary by hand for others.
    add_test(NAME ${FOLDER} COMMAND ${NAME}_test)
    if(NORN_CASES_${NAME})
      set(NORN_CASES ${NORN_CASES_${NAME}})
    endif()
    set_tests_properties(${FOLDER} PROPERTIES ENVIRONMENT "RC_PARAMS=seed=20261120 max_success=${NORN_CASES}" TIMEOUT 1800)
    if(NAME STREQUAL engine_families)
      # Each session of a command's tests again, as one of propagation (engine/command/testing.h).
      add_test(NAME ${FOLDER}:propagated COMMAND ${NAME}_test --gtest_filter=-*Property*:*Reference*:DrawnCommands.*)
      set_tests_properties(${FOLDER}:propagated PROPERTIES TIMEOUT 300 ENVIRONMENT NORN_COMPARE_PROPAGATED=1)
      add_test(NAME ${FOLDER}:compressed COMMAND ${NAME}_test --gtest_filter=-*Property*)
      set_tests_properties(${FOLDER}:compressed PROPERTIES TIMEOUT 600 ENVIRONMENT NORN_COMPRESS_ALL=1)
      add_test(NAME ${FOLDER}:cold COMMAND ${NAME}_test --gtest_filter=-*Property*)
      set_tests_properties(${FOLDER}:cold PROPERTIES TIMEOUT 600 ENVIRONMENT NORN_COLD_ALL=1)
    endif()
  endif()
  if(NORN_FUZZ)
    foreach(SOURCE ${FUZZERS})
      get_filename_component(FUZZER ${SOURCE} NAME_WE)
      add_executable(${FUZZER} ${SOURCE})
      norn_guide_fuzzers(${FUZZER} ${SOURCE})
      target_link_libraries(${FUZZER} PRIVATE ${NAME} ${NORN_TEST_LIBS_${NAME}})
      target_link_options(${FUZZER} PRIVATE -fsanitize=fuzzer)
    endforeach()
  endif()
  foreach(SOURCE ${BENCHES})
    get_filename_component(BENCH ${SOURCE} NAME_WE)
    add_executable(${BENCH} EXCLUDE_FROM_ALL ${SOURCE})
    target_link_libraries(${BENCH} PRIVATE ${NAME} ${NORN_TEST_LIBS_${NAME}})
  endforeach()
endfunction()

norn_rung(engine/base fmt::fmt absl::status absl::statusor absl::strings OpenSSL::Crypto norn::xxhash)
norn_rung(engine/env engine_base)
norn_rung(engine/fiber engine_env Boost::context)
norn_rung(engine/config engine_env)
norn_rung(engine/acl engine_config)
norn_rung(engine/shared_config engine_acl)
norn_rung(engine/elastic engine_base)
norn_rung(engine/meter engine_acl engine_fiber)
norn_rung(engine/tls engine_config engine_fiber OpenSSL::SSL)
norn_rung(engine/structs engine_base)
norn_rung(engine/compression engine_env norn::zstd)
norn_rung(engine/tier engine_env)
norn_rung(engine/keyspace engine_structs engine_compression engine_tier engine_config engine_fiber absl::flat_hash_map)
norn_rung(engine/types engine_keyspace)
norn_rung(engine/session engine_types engine_meter)
# Linked statically: engine/script/read_only.cc and short_numbers.cc come between Lua's own object files.
norn_rung(engine/script engine_session absl::flat_hash_map norn::lua)
target_link_options(engine_script PUBLIC LINKER:--wrap=luaH_set,--wrap=luaH_setnum,--wrap=lua_setmetatable
                    LINKER:--wrap=luaY_parser,--wrap=luaU_undump,--wrap=luaO_str2d)
norn_rung(engine/pubsub engine_script)
norn_rung(engine/persist engine_pubsub norn::lz4 norn::zstd)
norn_rung(engine/command engine_persist)
norn_rung(engine/search engine_base absl::flat_hash_map absl::flat_hash_set absl::btree absl::civil_time norn::stemmer)
norn_rung(engine/families engine_command engine_search norn::re2 norn::rapidjson norn::cbor)
# The time zones of calendar buckets lie inside the program.
set(ZONES_SCRIPT ${PROJECT_SOURCE_DIR}/engine/families/timeseries/time_zones.cmake)
add_custom_command(
  OUTPUT ${PROJECT_BINARY_DIR}/time_zones.cc
  COMMAND ${CMAKE_COMMAND} -DOUT=${PROJECT_BINARY_DIR}/time_zones.cc -DZONES=${NORN_TZDATA} -P ${ZONES_SCRIPT}
  DEPENDS ${ZONES_SCRIPT} ${NORN_TZDATA})
target_sources(engine_families PRIVATE ${PROJECT_BINARY_DIR}/time_zones.cc)
norn_together(CATALOGUE 2 ${NORN_CATALOGUE})
add_library(engine_catalogue OBJECT ${CATALOGUE})
norn_use_precompiled(engine_catalogue common ${CATALOGUE})
# A million steps, clang's limit, are too few for all that the command table is made of.
target_compile_options(engine_catalogue PRIVATE $<$<CXX_COMPILER_ID:Clang>:-fconstexpr-steps=8388608>)
target_link_libraries(engine_catalogue PRIVATE engine_command)
target_sources(engine_families INTERFACE
               $<$<IN_LIST:$<TARGET_PROPERTY:TYPE>,EXECUTABLE$<SEMICOLON>MODULE_LIBRARY>:$<TARGET_OBJECTS:engine_catalogue>>)
norn_rung(engine/metrics engine_families)
norn_rung(engine/replication engine_metrics)
norn_rung(engine/cluster engine_replication absl::flat_hash_map)
# A recording says which sources decided what it tells (engine/cluster/flight).
file(GLOB_RECURSE DECIDING CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/engine/base/*.h
     ${PROJECT_SOURCE_DIR}/engine/base/*.cc ${PROJECT_SOURCE_DIR}/engine/cluster/*.h ${PROJECT_SOURCE_DIR}/engine/cluster/*.cc)
list(FILTER DECIDING EXCLUDE REGEX "/(commands|flight)/|(_test|_fuzz|_bench|testing)\\.")
add_custom_command(
  OUTPUT ${PROJECT_BINARY_DIR}/decision_sources.cc
  COMMAND ${CMAKE_COMMAND} -DOUT=${PROJECT_BINARY_DIR}/decision_sources.cc -DFOLDER=${PROJECT_SOURCE_DIR} "-DFILES=${DECIDING}"
          -P ${PROJECT_SOURCE_DIR}/engine/cluster/flight/sources.cmake
  DEPENDS ${DECIDING} ${PROJECT_SOURCE_DIR}/engine/cluster/flight/sources.cmake
  VERBATIM)
target_sources(engine_cluster PRIVATE ${PROJECT_BINARY_DIR}/decision_sources.cc)
norn_rung(engine/exec engine_cluster)
norn_rung(engine/node engine_exec)

norn_rung(net engine_node engine_elastic engine_shared_config engine_tls absl::time norn::snappy norn::zstd)
if(NOT NORN_SANITIZE)
  include(net/module/engine_module.cmake)
  norn_engine_module(${PROJECT_SOURCE_DIR})
endif()
norn_rung(sim engine_fiber)
norn_rung(faults sim)
norn_rung(scenarios net sim faults absl::flat_hash_map absl::flat_hash_set norn::toml norn::cli11)
norn_rung(server net Threads::Threads norn::uring)
norn_rung(server/scaling server)

# The page of `norn-sim run --report` lies inside the program, with the library that draws it (Debian's node-d3). Without
# that package norn-sim builds all the same, and says that it has no pages.
set(PAGE ${PROJECT_SOURCE_DIR}/scenarios/testbed/trace/page)
set(PAGE_PARTS ${PROJECT_BINARY_DIR}/page_parts.cc)
find_file(NORN_D3 d3.min.js PATHS /usr/share/nodejs/d3/dist NO_DEFAULT_PATH)
find_file(NORN_D3_LICENCE copyright PATHS /usr/share/doc/node-d3 NO_DEFAULT_PATH)
set(D3_FILES)
if(NORN_D3 AND NORN_D3_LICENCE)
  set(D3_FILES ${NORN_D3} ${NORN_D3_LICENCE})
  set(D3_ARGUMENTS -DD3=${NORN_D3} -DLICENCE=${NORN_D3_LICENCE})
endif()
add_custom_command(
  OUTPUT ${PAGE_PARTS}
  COMMAND ${CMAKE_COMMAND} -DOUT=${PAGE_PARTS} -DFOLDER=${PAGE} ${D3_ARGUMENTS} -P ${PAGE}/embed.cmake
  DEPENDS ${PAGE}/embed.cmake ${PAGE}/report.html ${PAGE}/report.css ${PAGE}/cause.js ${PAGE}/report.js ${D3_FILES})
target_sources(scenarios PRIVATE ${PAGE_PARTS})

foreach(PROGRAM norn-server:server norn-sim:scenarios)
  string(REPLACE ":" ";" PARTS ${PROGRAM})
  list(GET PARTS 0 EXE)
  list(GET PARTS 1 RUNG)
  set(MAINS)
  foreach(PART ${RUNG} ${NORN_PARTS_${RUNG}})  # parts of the program that meet the real world
    file(GLOB FOUND CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${PART}/*_main.cc)
    list(APPEND MAINS ${FOUND})
  endforeach()
  norn_together(MAINS ${NORN_GROUP_SOURCES_MAX} ${MAINS})
  set_property(SOURCE ${MAINS} APPEND PROPERTY COMPILE_OPTIONS ${NORN_OPTIONS_${RUNG}})
  add_executable(${EXE} ${MAINS})
  norn_use_precompiled_of(${EXE} ${RUNG} ${MAINS})
  target_link_libraries(${EXE} PRIVATE ${RUNG})
  set_target_properties(${EXE} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
  if(NOT NORN_SANITIZE AND NOT NORN_FUZZ)
    target_link_libraries(${EXE} PRIVATE norn::jemalloc)
  endif()
endforeach()
if(TARGET scaling_bench AND NOT NORN_SANITIZE AND NOT NORN_FUZZ)
  target_link_libraries(scaling_bench PRIVATE norn::jemalloc)  # as norn-server
endif()

if(PROJECT_IS_TOP_LEVEL)
  include(server/package/package.cmake)
endif()
