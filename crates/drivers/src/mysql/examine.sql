SELECT 'channel' AS kind, channel_name AS name FROM performance_schema.replication_connection_configuration WHERE channel_name <> '';
SELECT 'delay' AS kind, desired_delay AS name FROM performance_schema.replication_applier_configuration WHERE desired_delay > 0;
SELECT 'filter' AS kind, LOWER(filter_name) AS name FROM performance_schema.replication_applier_global_filters WHERE filter_rule <> ''
  UNION SELECT 'filter', LOWER(filter_name) FROM performance_schema.replication_applier_filters WHERE filter_rule <> '';
SELECT DISTINCT 'filter-of-baton' AS kind, LOWER(filter_name) AS name
  FROM (SELECT filter_name, filter_rule FROM performance_schema.replication_applier_global_filters
    UNION SELECT filter_name, filter_rule FROM performance_schema.replication_applier_filters) AS filters
  WHERE filter_rule <> '' AND (filter_name LIKE '%DO%') <> (CONCAT(',', filter_rule, ',') REGEXP ',baton[,.]');
SELECT 'user' AS kind, CONCAT(user, '@', host) AS name FROM mysql.user WHERE host NOT IN ('localhost', '127.0.0.1', '::1') AND account_locked = 'N';
SELECT IF(engine = 'MEMORY', 'memory-table', 'uncloned-table') AS kind, CONCAT(table_schema, '.', table_name) AS name FROM information_schema.tables
  WHERE table_schema NOT IN ('mysql', 'sys', 'performance_schema', 'information_schema') AND engine NOT IN ('InnoDB', 'BLACKHOLE', 'FEDERATED', 'MRG_MYISAM')
  ORDER BY 1 DESC, 2 LIMIT 1000
