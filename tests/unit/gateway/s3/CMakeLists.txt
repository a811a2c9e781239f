firn_test(s3_decisions_test SOURCES decisions_test.cpp route_test.cpp xml_test.cpp PRIVATE_OF gateway)

firn_test_support(s3_fixture SOURCES s3_fixture.cpp s3_fixture.h DEPS objects PRIVATE_OF gateway SUPPORT gateway_fakes)

firn_test(s3_operations_test
  SOURCES authorization_test.cpp bucket_settings_test.cpp buckets_test.cpp copies_test.cpp
    lists_test.cpp multipart_test.cpp objects_test.cpp
  SUPPORT s3_fixture PRIVATE_OF gateway)

firn_test(s3_compatibility_test SOURCES compatibility_test.cpp PRIVATE_OF gateway)
