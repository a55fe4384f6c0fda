# Runs at installation. The manual links to files of the source tree, which are not installed: those links become their paths.
cmake_path(ABSOLUTE_PATH MANUAL BASE_DIRECTORY "${CMAKE_INSTALL_PREFIX}")
file(GLOB PAGES "$ENV{DESTDIR}${MANUAL}/*.md")
foreach(PAGE IN LISTS PAGES)
  file(READ "${PAGE}" TEXT)
  string(REGEX REPLACE "\\[([^][]*)\\]\\(\\.\\./\\.\\./([^)#]*)[^)]*\\)" "\\1 (`\\2` in norn's source)" TEXT "${TEXT}")
  string(REGEX REPLACE "\\[([^][]*)\\]\\(\\.\\./([^)#]*)[^)]*\\)" "\\1 (`server/\\2` in norn's source)" TEXT "${TEXT}")
  file(WRITE "${PAGE}" "${TEXT}")
endforeach()
