# The toolchain of the preset arm64: GCC 16 as a cross compiler, with the libraries that ci/stages/arm64.py unpacks.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_CXX_COMPILER aarch64-linux-gnu-g++)

get_filename_component(NORN_SYSROOT ${CMAKE_CURRENT_LIST_DIR}/../../build/arm64/sysroot ABSOLUTE)
if(NOT EXISTS ${NORN_SYSROOT})
  message(FATAL_ERROR "${NORN_SYSROOT} is missing; ci/stages/arm64.py makes it")
endif()
set(CMAKE_CXX_FLAGS_INIT --sysroot=${NORN_SYSROOT})  # not CMAKE_SYSROOT, which norn_precompiled would not pass on
set(CMAKE_CROSSCOMPILING_EMULATOR qemu-aarch64 -L ${NORN_SYSROOT})

# Data files, such as the time zones, still come from this machine.
set(CMAKE_FIND_ROOT_PATH ${NORN_SYSROOT})
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
