firn_test(jobs_test SOURCES runner_test.cpp SUPPORT gateway_fakes PRIVATE_OF jobs)
