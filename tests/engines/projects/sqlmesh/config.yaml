gateways:
  lake:
    connection:
      type: trino
      host: 127.0.0.1
      port: {{ env_var('TRINO_PORT') }}
      http_scheme: http
      user: sqlmesh
      catalog: lake
    state_connection:
      type: duckdb
      database: state.db
model_defaults:
  dialect: trino
  start: 2025-01-01
disable_anonymized_analytics: true
