firn_test(gateway_http_test
  SOURCES
    access_log_test.cpp
    body_framing_test.cpp
    connections_test.cpp
    early_answer_test.cpp
    load_test.cpp
    message_head_test.cpp
    mounts_test.cpp
    service_endpoints_test.cpp
    session_test.cpp
    target_test.cpp
    test_client.cpp
    test_client.h
    test_server.cpp
    test_server.h
    tls_test.cpp
  PRIVATE_OF gateway
  LINKS Boost::json
  SUPPORT gateway_fakes gateway_signed_request)
