SELECT 'user' AS kind, CONCAT(user, '@', host) AS name FROM mysql.user WHERE host NOT IN ('localhost', '127.0.0.1', '::1') AND account_locked = 'N';
-- The names of dynamic privileges have an underscore, and differ between versions.
SELECT 'right' AS kind, name, rule FROM (
  SELECT REPLACE(grantee, '''', '') AS name, privilege_type AS rule FROM information_schema.user_privileges WHERE LOCATE('_', privilege_type) = 0 AND privilege_type <> 'USAGE'
  UNION ALL SELECT REPLACE(grantee, '''', ''), CONCAT_WS(' ', privilege_type, HEX(table_schema)) FROM information_schema.schema_privileges
  UNION ALL SELECT REPLACE(grantee, '''', ''), CONCAT_WS(' ', privilege_type, HEX(table_schema), HEX(table_name)) FROM information_schema.table_privileges
  UNION ALL SELECT REPLACE(grantee, '''', ''), CONCAT_WS(' ', privilege_type, HEX(table_schema), HEX(table_name), HEX(column_name)) FROM information_schema.column_privileges
) AS rights WHERE SUBSTRING_INDEX(name, '@', -1) NOT IN ('localhost', '127.0.0.1', '::1');
SELECT 'right' AS kind, CONCAT(to_user, '@', to_host) AS name, CONCAT(from_user, '@', from_host) AS rule FROM mysql.role_edges WHERE to_host NOT IN ('localhost', '127.0.0.1', '::1');
SELECT 'plugin' AS kind, plugin_name AS name FROM information_schema.plugins WHERE plugin_status = 'ACTIVE';
SELECT 'plugin' AS kind, udf_name AS name FROM performance_schema.user_defined_functions;
SELECT 'needed-plugin' AS kind, plugin_name AS name FROM information_schema.plugins
  WHERE plugin_status = 'ACTIVE' AND (plugin_library IS NOT NULL AND plugin_type IN ('STORAGE ENGINE', 'FTPARSER')
    OR HEX(plugin_name) IN (SELECT HEX(plugin) FROM mysql.user WHERE host NOT IN ('localhost', '127.0.0.1', '::1') AND account_locked = 'N'));
SELECT 'needed-plugin' AS kind, udf_name AS name FROM performance_schema.user_defined_functions WHERE udf_library IS NOT NULL;
SELECT IF(engine = 'MEMORY', 'memory-table', 'uncloned-table') AS kind, CONCAT(table_schema, '.', table_name) AS name FROM information_schema.tables
  WHERE table_schema NOT IN ('mysql', 'sys', 'performance_schema', 'information_schema') AND engine NOT IN ('InnoDB', 'BLACKHOLE', 'FEDERATED', 'MRG_MYISAM')
  ORDER BY 1 DESC, 2 LIMIT 1000
