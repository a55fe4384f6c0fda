# What `cmake --install` and cpack put where. The programs find the scenarios beside themselves (../share/norn), so any prefix works.
include(GNUInstallDirs)
set(PACKAGE ${PROJECT_SOURCE_DIR}/server/package)

install(TARGETS norn-server norn-sim)
# The runtime of GCC 16, which is newer than that of the supported systems.
set_target_properties(norn-server norn-sim PROPERTIES INSTALL_RPATH $ORIGIN/../lib/norn)
foreach(LIBRARY libstdc++.so.6 libgcc_s.so.1)
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=${LIBRARY} OUTPUT_VARIABLE RUNTIME OUTPUT_STRIP_TRAILING_WHITESPACE
                  COMMAND_ERROR_IS_FATAL ANY)
  file(REAL_PATH ${RUNTIME} RUNTIME)
  install(FILES ${RUNTIME} DESTINATION lib/norn RENAME ${LIBRARY})
endforeach()
install(DIRECTORY ${PROJECT_SOURCE_DIR}/scenarios DESTINATION ${CMAKE_INSTALL_DATADIR}/norn FILES_MATCHING PATTERN "*.toml"
        PATTERN tools EXCLUDE)
# The last release's engine, for upgrades in norn-sim. ci/package has ci/releases build it, which takes the history of git.
file(STRINGS ${PROJECT_SOURCE_DIR}/ci/releases.txt RELEASES REGEX "^[0-9]")
list(GET RELEASES -1 LAST_RELEASE)
string(REGEX REPLACE " .*" "" LAST_RELEASE "${LAST_RELEASE}")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/ci/releases.txt)
install(FILES ${PROJECT_SOURCE_DIR}/build/releases/${LAST_RELEASE}/norn-engine.so DESTINATION lib/norn/releases/${LAST_RELEASE} OPTIONAL)
install(CODE "set(ENGINE lib/norn/releases/${LAST_RELEASE}/norn-engine.so)\nset(STRIP \"${CMAKE_STRIP}\")")
install(CODE [[
  foreach(LIBRARY ${ENGINE} lib/norn/libstdc++.so.6 lib/norn/libgcc_s.so.1)
    if(CMAKE_INSTALL_DO_STRIP AND EXISTS "$ENV{DESTDIR}${CMAKE_INSTALL_PREFIX}/${LIBRARY}")
      execute_process(COMMAND "${STRIP}" --strip-unneeded -R .comment "$ENV{DESTDIR}${CMAKE_INSTALL_PREFIX}/${LIBRARY}")
    endif()
  endforeach()
]])
# The pytest plugin: for Debian's Python, which finds it by its entry point, and with its examples for pip.
set(SERVE ${PROJECT_SOURCE_DIR}/scenarios/tools/serve)
install(FILES ${SERVE}/pytest/pytest_norn.py DESTINATION lib/python3/dist-packages)
file(WRITE ${PROJECT_BINARY_DIR}/pytest_norn-1.0.dist-info/METADATA "Metadata-Version: 2.1\nName: pytest-norn\nVersion: 1.0\n")
file(WRITE ${PROJECT_BINARY_DIR}/pytest_norn-1.0.dist-info/entry_points.txt "[pytest11]\npytest_norn = pytest_norn\n")
install(DIRECTORY ${PROJECT_BINARY_DIR}/pytest_norn-1.0.dist-info DESTINATION lib/python3/dist-packages)
install(FILES ${SERVE}/pytest/pytest_norn.py ${SERVE}/pytest/setup.py DESTINATION ${CMAKE_INSTALL_DATADIR}/norn/pytest)
install(FILES ${SERVE}/examples/test_checkout.py ${SERVE}/examples/test_payment.py ${SERVE}/examples/test_lock.py
              ${SERVE}/examples/test_queue.py ${SERVE}/examples/test_invoices.py ${SERVE}/examples/invoices.test.js
        DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/server/manual DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(FILES ${PROJECT_SOURCE_DIR}/.github/SECURITY.md DESTINATION ${CMAKE_INSTALL_DOCDIR}/manual)
install(CODE "set(MANUAL \"${CMAKE_INSTALL_DOCDIR}/manual\")")
install(SCRIPT ${PACKAGE}/manual_links.cmake)
# Debian wants manual pages and the changelog packed.
foreach(TEXT norn-server.1 norn-sim.1 changelog)
  add_custom_command(OUTPUT ${TEXT}.gz COMMAND sh -c "gzip -9nc '${PACKAGE}/${TEXT}' >${TEXT}.gz"
                     DEPENDS ${PACKAGE}/${TEXT} VERBATIM)
endforeach()
add_custom_target(packed_texts ALL DEPENDS norn-server.1.gz norn-sim.1.gz changelog.gz)
install(FILES ${PROJECT_BINARY_DIR}/norn-server.1.gz ${PROJECT_BINARY_DIR}/norn-sim.1.gz DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
install(FILES ${PROJECT_BINARY_DIR}/changelog.gz DESTINATION ${CMAKE_INSTALL_DOCDIR})
foreach(PROGRAM norn-server norn-sim)
  install(FILES ${PACKAGE}/norn.completion DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions RENAME ${PROGRAM})
endforeach()
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR} RENAME copyright)
install(CODE "set(NOTICES \"${CMAKE_INSTALL_DOCDIR}/third-party\")")
install(SCRIPT ${PACKAGE}/notices.cmake)
# With the prefix /usr configuration belongs in /etc, not in /usr/etc; the prefix is known when it is installed.
install(CODE "set(PACKAGE \"${PACKAGE}\")")
install(CODE [[
  string(REGEX REPLACE "/usr/?$" "" ROOT "${CMAKE_INSTALL_PREFIX}")
  file(INSTALL "${PACKAGE}/norn.conf" DESTINATION "${ROOT}/etc/norn")
  file(INSTALL "${PACKAGE}/norn.logrotate" DESTINATION "${ROOT}/etc/logrotate.d" RENAME norn)
]])
install(FILES ${PACKAGE}/norn.dashboard.json ${PACKAGE}/norn.alerts.yaml DESTINATION ${CMAKE_INSTALL_DATADIR}/norn)
install(FILES ${PACKAGE}/lintian-overrides DESTINATION ${CMAKE_INSTALL_DATADIR}/lintian/overrides RENAME norn)
# norn@6380 is the same service with files of its own: /etc/norn/6380.conf, /var/lib/norn/6380, /var/log/norn/6380.log.
file(READ ${PACKAGE}/norn.service UNIT)
string(REPLACE "norn in-memory data server" "norn in-memory data server (%i)" UNIT "${UNIT}")
string(REPLACE "/etc/norn/norn.conf" "/etc/norn/%i.conf --dir /var/lib/norn/%i --logfile /var/log/norn/%i.log" UNIT "${UNIT}")
string(REPLACE "StateDirectory=norn" "StateDirectory=norn/%i" UNIT "${UNIT}")
string(REPLACE "RuntimeDirectory=norn" "RuntimeDirectory=norn-%i" UNIT "${UNIT}")
string(REPLACE "WorkingDirectory=/var/lib/norn" "WorkingDirectory=/var/lib/norn/%i" UNIT "${UNIT}")
file(WRITE ${PROJECT_BINARY_DIR}/norn@.service "${UNIT}")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PACKAGE}/norn.service)
install(FILES ${PACKAGE}/norn.service ${PROJECT_BINARY_DIR}/norn@.service DESTINATION lib/systemd/system)

file(STRINGS ${PROJECT_SOURCE_DIR}/engine/base/version.h VERSION_LINE REGEX "kVersion = ")
string(REGEX REPLACE ".*\"(.*)\".*" "\\1" CPACK_PACKAGE_VERSION "${VERSION_LINE}")
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME norn)
set(CPACK_PACKAGE_CONTACT "the norn developers <norn@localhost>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "Valkey-compatible, multithreaded in-memory data server")
set(CPACK_PACKAGE_DESCRIPTION "norn keeps strings, lists, hashes, sets, sorted sets, streams, JSON documents
and Bloom filters in memory, and serves them to clients of Valkey and Redis on
one thread for each processor. It reads their configuration and data files,
writes snapshots and an append-only log, replicates, and forms clusters.
.
The package also holds norn-sim, which runs the same engine in a seeded
simulator, with faults of networks, disks and machines.")
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_DEPENDS "adduser, ca-certificates")
set(CPACK_DEBIAN_PACKAGE_SUGGESTS "redis-tools, python3-pytest, python3-redis")
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${PACKAGE}/postinst ${PACKAGE}/prerm ${PACKAGE}/postrm
                                       ${PACKAGE}/conffiles)
include(CPack)
