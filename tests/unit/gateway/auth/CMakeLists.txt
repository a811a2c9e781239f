firn_test_support(gateway_signed_request
  SOURCES
    signed_request.cpp
    signed_request.h
  PRIVATE_OF gateway)

firn_test(gateway_auth_test
  SOURCES
    authenticator_test.cpp
    aws_chunked_test.cpp
    client_auth_test.cpp
    credentials_test.cpp
    hoisted_headers_test.cpp
    request_signer_test.cpp
    signature_v2_test.cpp
    signature_v4_test.cpp
    signing_time_test.cpp
    uri_encoding_test.cpp
  DEPS outbound
  PRIVATE_OF gateway
  SUPPORT gateway_signed_request)
