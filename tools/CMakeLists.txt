# The programs' `main` and command lines.
add_subdirectory(firnd)
add_subdirectory(firn)
