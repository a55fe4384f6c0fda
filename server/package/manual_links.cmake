# Runs at installation. The manual links to files of the source tree, which are not installed: those links become their paths.
cmake_path(ABSOLUTE_PATH MANUAL BASE_DIRECTORY "${CMAKE_INSTALL_PREFIX}")
file(GLOB PAGES "$ENV{DESTDIR}${MANUAL}/*.md")
foreach(PAGE IN LISTS PAGES)
  file(READ "${PAGE}" TEXT)
  # SECURITY.md and the examples are installed too.
  string(REPLACE "](../../.github/SECURITY.md" "](SECURITY.md" TEXT "${TEXT}")
  string(REPLACE "](../server/manual/" "](" TEXT "${TEXT}")
  string(REPLACE "](../server/" "](../" TEXT "${TEXT}")
  string(REGEX REPLACE "\\[[^][]*\\]\\(\\.\\./\\.\\./scenarios/tools/serve/(examples/[^)]*)\\)" "`\\1` beside this manual" TEXT "${TEXT}")
  string(REGEX REPLACE "\\[([^][]*)\\]\\(\\.\\./\\.\\./([^)#]*)[^)]*\\)" "\\1 (`\\2` in norn's source)" TEXT "${TEXT}")
  string(REGEX REPLACE "\\[([^][]*)\\]\\(\\.\\./([^)#]*)[^)]*\\)" "\\1 (`server/\\2` in norn's source)" TEXT "${TEXT}")
  file(WRITE "${PAGE}" "${TEXT}")
endforeach()
