firn_test_support(gateway_fakes
  SOURCES fake_metadata.cpp fake_metadata.h fake_uploads.cpp fake_volumes.cpp fake_volumes.h run.h text_source.h
  DEPS base metadata_client volume_client objects
  LINKS metadata_typed_state)

firn_test(objects_names_test SOURCES names_test.cpp DEPS objects)
firn_test(objects_checksum_test SOURCES checksum_test.cpp DEPS objects)
firn_test(objects_extent_ids_test SOURCES extent_ids_test.cpp SUPPORT gateway_fakes PRIVATE_OF objects)
firn_test(objects_guarded_write_test SOURCES guarded_write_test.cpp SUPPORT gateway_fakes PRIVATE_OF objects)
firn_test(objects_store_test
  SOURCES body_cache_test.cpp open_reads_test.cpp put_test.cpp read_test.cpp compose_test.cpp copy_test.cpp
    parts_test.cpp store_fixture.h
  SUPPORT gateway_fakes PRIVATE_OF objects)
