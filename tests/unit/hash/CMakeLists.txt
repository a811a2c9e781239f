firn_test(hash_test
  SOURCES
    checksum_test.cpp
    crc_test.cpp
    md5_test.cpp
  PRIVATE_OF hash
  SUPPORT vector_state
  LINKS xxHash::xxhash)
