# Delivery is tested in tests/lifecycle/test_event_*.py.
firn_test(events_test SOURCES events_test.cpp PRIVATE_OF events)
