firn_test(iceberg_format_test SOURCES avro_test.cpp manifest_test.cpp PRIVATE_OF iceberg_format)
