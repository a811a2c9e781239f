add_subdirectory(backup)
add_subdirectory(import)
add_subdirectory(push)
add_subdirectory(sites)
