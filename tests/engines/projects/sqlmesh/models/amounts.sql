MODEL (
  name reports.amounts,
  kind INCREMENTAL_BY_UNIQUE_KEY (unique_key id),
  audits (unique_values(columns := id))
);

SELECT CAST(id AS BIGINT) AS id, CAST(amount AS BIGINT) AS amount
FROM analytics.orders
WHERE CAST(updated_at AS DATE) BETWEEN @start_date AND @end_date
