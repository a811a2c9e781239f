# The files of `cmake --install`. All are below the prefix. deploy/debian/build_package.py packages the same tree.

include(GNUInstallDirs)

install(TARGETS firnd firn RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
install(FILES README.md CHANGELOG.md SECURITY.md LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(DIRECTORY docs DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(FILES deploy/systemd/firnd.env deploy/seccomp/firn.json DESTINATION ${CMAKE_INSTALL_DATADIR}/firn)
install(FILES deploy/helm/firn/files/alerts.yaml DESTINATION ${CMAKE_INSTALL_DATADIR}/firn RENAME firn-alerts.yaml)
install(FILES deploy/completion/firnd.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions RENAME firnd)

# firnd looks for the worker in ../lib/firn, whatever the library directory of the distribution is.
cmake_path(SET worker_dir NORMALIZE ${CMAKE_INSTALL_BINDIR}/../lib/firn)
include(CxxRuntime)
if(TARGET firn-table-worker)
  install(TARGETS firn-table-worker RUNTIME DESTINATION ${worker_dir})
  install(FILES $<TARGET_FILE:Arrow::arrow> $<TARGET_FILE:Arrow::parquet> DESTINATION ${worker_dir})
  install(FILES ${FIRN_ARROW_LICENSE} ${FIRN_ARROW_NOTICE} DESTINATION ${CMAKE_INSTALL_DOCDIR}/arrow)
endif()

# The remaining files are generated during the installation, because --prefix is not known before.
install(CODE "
  set(firnd [[$<TARGET_FILE:firnd>]])
  set(firn [[$<TARGET_FILE:firn>]])
  set(emulator [[${CMAKE_CROSSCOMPILING_EMULATOR}]])
  set(unit_template [[${CMAKE_SOURCE_DIR}/deploy/systemd/firnd.service]])
  set(bin_dir [[${CMAKE_INSTALL_BINDIR}]])
  set(data_dir [[${CMAKE_INSTALL_DATADIR}]])
  set(doc_dir [[${CMAKE_INSTALL_DOCDIR}]])
  set(man_dir [[${CMAKE_INSTALL_MANDIR}]])")
install(SCRIPT ${CMAKE_SOURCE_DIR}/cmake/InstallGenerated.cmake)
