firn_test(base_test
  SOURCES
    ascii_test.cpp
    assert_test.cpp
    buffer_test.cpp
    clock_test.cpp
    digest_test.cpp
    errc_test.cpp
    file_space_test.cpp
    file_versions_test.cpp
    gate_test.cpp
    guess_limit_test.cpp
    json_reader_test.cpp
    heap_trimmer_test.cpp
    ids_test.cpp
    invariant_test.cpp
    log_test.cpp
    lru_cache_test.cpp
    metrics_test.cpp
    numbers_test.cpp
    percent_decoding_test.cpp
    refusal_log_test.cpp
    result_test.cpp
    rate_limiter_test.cpp
    request_load_test.cpp
    retry_test.cpp
    runtime_test.cpp
    sleep_test.cpp
    spare_threads_test.cpp
    steady_condition_test.cpp
    text_codec_test.cpp
    time_formats_test.cpp
    transfer_window_test.cpp
  SUPPORT temp_directory
  LINKS Boost::json
  PRIVATE_OF base)

firn_test_support(temp_directory
  SOURCES temp_directory.cpp temp_directory.h
  DEPS base)

# Certificates for nodes that speak TLS to each other.
firn_test_support(peer_certificates
  SOURCES certificates.cpp certificates.h
  DEPS base
  LINKS OpenSSL::Crypto)

firn_test_support(vector_state SOURCES vector_state.cpp vector_state.h DEPS base)
