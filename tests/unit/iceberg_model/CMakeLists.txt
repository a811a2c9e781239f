firn_test(iceberg_model_test
  SOURCES future_times_test.cpp table_metadata_test.cpp view_metadata_test.cpp json_text.h
  DEPS iceberg_model
  LINKS ZLIB::ZLIB)
