SELECT json_object_agg(name, setting) FROM (
  SELECT name, coalesce(setting, '') AS setting FROM pg_settings
  UNION ALL
  SELECT name, coalesce(current_setting(name, true), '')
  FROM unnest(ARRAY['is_superuser', 'baton.synchronous_standby_names', 'baton.synchronized_standby_slots']) name
) settings
