SELECT type AS kind, database AS databases, user_name AS users, coalesce(address, '') AS address, netmask, auth_method AS method
FROM pg_hba_file_rules
WHERE type IS NOT NULL AND auth_method IS NOT NULL
