-- A transaction passes from `owned` or `received` to `executed`, so they are read in this order.
SET @owned = @@GLOBAL.gtid_owned;
SET @received = (SELECT received_transaction_set FROM performance_schema.replication_connection_status WHERE channel_name = '');
SELECT @owned AS owned, @received AS received, @@GLOBAL.gtid_executed AS executed,
  @@server_uuid AS uuid, @@datadir AS data, @@read_only AS read_only, @@super_read_only AS super_read_only,
  EXISTS (SELECT 1 FROM performance_schema.persisted_variables WHERE variable_name = 'super_read_only' AND variable_value IN ('ON', '1')) AS is_guarded,
  receiver.source_uuid AS source, receiver.service_state AS receiver, receiver.last_error_number AS receiver_code, receiver.last_error_message AS receiver_error,
  applier.service_state AS applier, failed.last_error_number AS applier_code, failed.last_error_message AS applier_error
FROM (SELECT 1) server
LEFT JOIN performance_schema.replication_connection_status receiver ON receiver.channel_name = ''
LEFT JOIN performance_schema.replication_applier_status applier ON applier.channel_name = ''
LEFT JOIN (
  SELECT last_error_number, last_error_message FROM performance_schema.replication_applier_status_by_worker WHERE channel_name = '' AND last_error_number
  UNION ALL
  SELECT last_error_number, last_error_message FROM performance_schema.replication_applier_status_by_coordinator WHERE channel_name = '' AND last_error_number
  LIMIT 1
) failed ON TRUE
