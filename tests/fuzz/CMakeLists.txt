firn_fuzzer(fuzz_aws_chunked SOURCES aws_chunked.cpp PRIVATE_OF gateway)
firn_fuzzer(fuzz_client_auth SOURCES client_auth.cpp PRIVATE_OF gateway)
firn_fuzzer(fuzz_configuration SOURCES configuration.cpp PRIVATE_OF config)
firn_fuzzer(fuzz_drive_files SOURCES drive_files.cpp pages.h PRIVATE_OF volume)
firn_fuzzer(fuzz_http_head SOURCES http_head.cpp PRIVATE_OF gateway)
firn_fuzzer(fuzz_http_target SOURCES http_target.cpp PRIVATE_OF gateway)
firn_fuzzer(fuzz_list_token SOURCES list_token.cpp PRIVATE_OF gateway)
firn_fuzzer(fuzz_metadata_command
  SOURCES metadata_command.cpp ../unit/metadata/map_state.cpp ../unit/metadata/map_state.h
  PRIVATE_OF metadata)
firn_fuzzer(fuzz_metadata_log SOURCES metadata_log.cpp PRIVATE_OF metadata)
firn_fuzzer(fuzz_metadata_rows SOURCES metadata_rows.cpp PRIVATE_OF metadata)
firn_fuzzer(fuzz_pem SOURCES pem.cpp PRIVATE_OF base)
firn_fuzzer(fuzz_raft_entry SOURCES raft_entry.cpp PRIVATE_OF metadata)
firn_fuzzer(fuzz_segment SOURCES segment.cpp pages.h PRIVATE_OF volume)
firn_fuzzer(fuzz_shard_frame SOURCES shard_frame.cpp PRIVATE_OF volume_wire)
firn_fuzzer(fuzz_shard_record SOURCES shard_record.cpp pages.h PRIVATE_OF volume)
firn_fuzzer(fuzz_signature_v4 SOURCES signature_v4.cpp PRIVATE_OF gateway)
firn_fuzzer(fuzz_xml_body SOURCES xml_body.cpp PRIVATE_OF gateway)

if(TARGET fuzz_metadata_command)
  target_include_directories(fuzz_metadata_command PRIVATE ../unit/metadata)  # The state as an ordered map.
endif()
