SELECT 'channel' AS kind, channel_name AS name FROM performance_schema.replication_connection_configuration WHERE channel_name <> '';
SELECT 'delay' AS kind, desired_delay AS name FROM performance_schema.replication_applier_configuration WHERE desired_delay > 0;
SELECT 'filter' AS kind, LOWER(filter_name) AS name FROM performance_schema.replication_applier_global_filters WHERE filter_rule <> ''
  UNION SELECT 'filter', LOWER(filter_name) FROM performance_schema.replication_applier_filters WHERE filter_rule <> '';
SELECT DISTINCT 'filter-of-baton' AS kind, LOWER(filter_name) AS name
  FROM (SELECT filter_name, filter_rule FROM performance_schema.replication_applier_global_filters
    UNION SELECT filter_name, filter_rule FROM performance_schema.replication_applier_filters) AS filters
  WHERE filter_rule <> '' AND (filter_name LIKE '%DO%') <> (CONCAT(',', filter_rule, ',') REGEXP ',baton[,.]')
