firn_test(objects_cipher_test SOURCES cipher_test.cpp SUPPORT gateway_fakes PRIVATE_OF objects)
