MODEL (
  name reports.daily,
  kind INCREMENTAL_BY_TIME_RANGE (time_column order_date)
);

SELECT CAST(updated_at AS DATE) AS order_date, CAST(SUM(amount) AS BIGINT) AS amount
FROM analytics.order_log
WHERE CAST(updated_at AS DATE) BETWEEN @start_date AND @end_date
GROUP BY 1
