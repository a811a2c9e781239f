"""TPC-H queries on Iceberg tables."""
