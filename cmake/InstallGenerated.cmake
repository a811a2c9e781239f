# Runs inside `cmake --install`: writes the systemd unit, man pages and shell completions. Install.cmake sets its inputs.

# Sets `out` to the installed location of `path`, without DESTDIR.
function(firn_installed_path out path)
  set(prefix "${CMAKE_INSTALL_PREFIX}/")  # The variable is empty for the prefix "/".
  cmake_path(ABSOLUTE_PATH prefix BASE_DIRECTORY "${CMAKE_CURRENT_BINARY_DIR}")
  cmake_path(ABSOLUTE_PATH path BASE_DIRECTORY "${prefix}" NORMALIZE)
  set(${out} "${path}" PARENT_SCOPE)
endfunction()

function(firn_install_text path text)
  firn_installed_path(path "${path}")
  message(STATUS "Installing: $ENV{DESTDIR}${path}")
  file(WRITE "$ENV{DESTDIR}${path}" "${text}")
  file(CHMOD "$ENV{DESTDIR}${path}" PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
  set(CMAKE_INSTALL_MANIFEST_FILES ${CMAKE_INSTALL_MANIFEST_FILES} "${path}" PARENT_SCOPE)
endfunction()

# firn_install_output(PATH COMMAND...) installs the standard output of the command.
function(firn_install_output path)
  execute_process(COMMAND ${emulator} ${ARGN} OUTPUT_VARIABLE text COMMAND_ERROR_IS_FATAL ANY)
  firn_install_text("${path}" "${text}")
  set(CMAKE_INSTALL_MANIFEST_FILES ${CMAKE_INSTALL_MANIFEST_FILES} PARENT_SCOPE)
endfunction()

firn_installed_path(installed_firnd "${bin_dir}/firnd")
firn_installed_path(installed_docs "${doc_dir}")
if(installed_firnd MATCHES " ")
  set(installed_firnd "\"${installed_firnd}\"")
endif()
string(REPLACE " " "%%20" installed_docs "${installed_docs}")
file(READ "${unit_template}" unit)
string(REPLACE "ExecStart=/usr/bin/firnd" "ExecStart=${installed_firnd}" unit "${unit}")
string(REPLACE "file:/usr/share/doc/firn" "file:${installed_docs}" unit "${unit}")
firn_install_text(lib/systemd/system/firnd.service "${unit}")

firn_install_output("${man_dir}/man1/firnd.1" "${firnd}" --help-man)
firn_install_output("${man_dir}/man1/firn.1" "${firn}" manual)
firn_install_output("${data_dir}/bash-completion/completions/firn" "${firn}" completion bash)
firn_install_output("${data_dir}/zsh/vendor-completions/_firn" "${firn}" completion zsh)
firn_install_output("${data_dir}/fish/vendor_completions.d/firn.fish" "${firn}" completion fish)

# The manual's links into the source tree would be dead here, so they become text.
set(source_folders "bench|deploy|gateway|identity|metadata|replication|tests|tools|\\.github")
firn_installed_path(manual "${doc_dir}")
set(manual "$ENV{DESTDIR}${manual}")
file(GLOB_RECURSE pages "${manual}/docs/*.md")
foreach(page IN LISTS pages ITEMS "${manual}/README.md" "${manual}/CHANGELOG.md")
  file(READ "${page}" text)
  string(REGEX REPLACE "\\[([^][]*)\\]\\((\\.\\./)*((${source_folders})/[^)#]*|CONTRIBUTING\\.md)[^)]*\\)"
         "\\1 (`\\3` in the source)" text "${text}")
  file(WRITE "${page}" "${text}")
endforeach()
