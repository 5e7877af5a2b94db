-- Statements like those of Superset's charts, for the time grains and filters that its own test omits. A blank line ends each.

-- a time range, by quarters of an hour
SELECT DATE_TRUNC('hour', event_time) + INTERVAL '15 minutes' * FLOOR(EXTRACT(MINUTE FROM event_time) / 15) AS event_time,
  COUNT(*) AS "COUNT(*)", sum(total) AS "SUM(total)"
FROM main.events
WHERE event_time >= TO_TIMESTAMP('2026-01-05 03:00:00.000000', 'YYYY-MM-DD HH24:MI:SS.US')
  AND event_time < TO_DATE('2026-03-20', 'YYYY-MM-DD')
GROUP BY DATE_TRUNC('hour', event_time) + INTERVAL '15 minutes' * FLOOR(EXTRACT(MINUTE FROM event_time) / 15)
ORDER BY "SUM(total)" DESC, 1 LIMIT 100

-- other grains, and a column of Unix times
SELECT DATE_TRUNC('minute', event_time) + INTERVAL '5 seconds' * FLOOR(EXTRACT(SECOND FROM event_time) / 5) AS a,
  DATE_TRUNC('quarter', event_time) AS b, DATE_TRUNC('minute', (timestamp 'epoch' + event_id * interval '1 second')) AS c
FROM main.events ORDER BY event_id

-- patterns of dates
SELECT to_timestamp('2026-07-04 10:00:01.5', 'YYYY-MM-DD HH24:MI:SS.US'), to_timestamp('20261101013000', 'YYYYMMDDHH24MISS'),
  to_timestamp('2026-07-04 23:00:01', 'YYYY-MM-DD HH24:MI:SS'), to_date(NULL, 'YYYY-MM-DD')
