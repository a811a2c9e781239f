# The decisions of table jobs. The jobs themselves run against real servers in tests/tables.
firn_test(iceberg_planner_test SOURCES planner_test.cpp holds_test.cpp hold_transitions_test.cpp batch_sizes_test.cpp
  invariants_test.cpp model_table.h PRIVATE_OF iceberg_compaction)
firn_test(iceberg_retention_test SOURCES retention_test.cpp long_term_points_test.cpp PRIVATE_OF iceberg_cleanup)
firn_test(iceberg_pacing_test SOURCES backlog_test.cpp cpu_budget_test.cpp PRIVATE_OF iceberg_scheduler)
firn_test(iceberg_workload_test SOURCES workload_test.cpp PRIVATE_OF iceberg_scheduler)
