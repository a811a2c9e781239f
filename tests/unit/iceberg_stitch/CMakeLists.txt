firn_test(iceberg_stitch_test SOURCES stitch_test.cpp memory_files.h PRIVATE_OF iceberg_stitch)
