"""Benchmarks of the Iceberg catalog and of table maintenance. bench/README.md describes the method."""
