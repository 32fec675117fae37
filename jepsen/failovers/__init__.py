"""What the clients of a PostgreSQL pair see under faults, with Baton and with Patroni."""
