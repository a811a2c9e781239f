shop:
  target: lake
  outputs:
    lake:
      type: trino
      host: 127.0.0.1
      port: "{{ env_var('TRINO_PORT') | as_number }}"
      user: dbt
      database: lake
      schema: analytics
      threads: 2
