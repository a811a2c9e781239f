project: shop
provider: local
registry: s3://feast/registry.pb
offline_store:
  type: dask
online_store:
  type: sqlite
  path: online.db
entity_key_serialization_version: 3
