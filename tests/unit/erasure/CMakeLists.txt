firn_test(erasure_codec_test SOURCES codec_test.cpp DEPS base erasure SUPPORT vector_state)
