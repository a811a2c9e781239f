firn_test(replay_test
  SOURCES ciphertext_test.cpp replay_model_test.cpp replay_test.cpp test_site.h
  SUPPORT metadata_test_support
  PRIVATE_OF metadata)
