-- Only a superuser may read these views.
SELECT
  ARRAY(SELECT format('%s:%s', current_setting('hba_file'), line_number) FROM pg_hba_file_rules WHERE error IS NOT NULL AND type IS NULL) AS wrong_lines,
  (SELECT coalesce(json_object_agg(own.name, coalesce(file.setting, boot_val, '')), '{}')
    FROM pg_settings own LEFT JOIN pg_file_settings file ON lower(file.name) = own.name AND error IS NOT NULL
    WHERE context = 'postmaster' AND source IN ('default', 'configuration file')
      AND (file.name IS NOT NULL OR source <> 'default' AND own.setting <> boot_val AND NOT EXISTS (SELECT FROM pg_file_settings WHERE lower(name) = own.name))) AS pending
