# The driver `postgres`. Its code is in the crate `drivers`.
native: true
params:
  port: {type: integer, min: 1, max: 65535, default: 5432, description: "The port of the server."}
  data: {type: string, pattern: "(/.+)?", default: "", description: "The data directory, such as /srv/postgres. Default: the package's directory for the port."}
  bin: {type: string, pattern: "(/.+)?", default: "", description: "The directory with pg_ctl, such as /usr/pgsql-17/bin. Default: the package's programs for the data."}
  user: {type: string, pattern: '\S+', default: postgres, description: "A superuser of the database that may connect for replication, such as postgres."}
  password: {type: string, pattern: "((env|file):.+)?", default: "", description: "Where the agents read the password: env:NAME or file:PATH."}
  client-user: {type: string, pattern: '\S*', default: "", description: "The login of the canary, which needs no privileges, such as baton_canary. Default: `user` with its password."}
  client-password: {type: string, pattern: "((env|file):.+)?", default: "", description: "Where the agents read the password of `client-user`: env:NAME or file:PATH."}
  tls: {type: string, pattern: "(host|.*[/.].*)?", default: "", description: "To require TLS: a PEM file with the servers' CA, such as /etc/ssl/db-ca.pem, or `host` for the CAs of the agent's host."}
  database: {type: string, pattern: '.+', default: postgres, description: "The database in which the canary keeps its table `baton_canary`."}
  owner: {type: string, pattern: '[\w.-]+', default: postgres, description: "The user who owns the server, for agents that run as root."}
  scratch: {type: string, pattern: "/.*", default: /var/tmp, description: "Where a drill puts its copy of the database, such as /var/tmp."}
  synchronous: {type: boolean, default: false, description: "Whether commits wait for any one replica that streams."}
  commit-alone: {type: boolean, default: true, description: "Whether a synchronous primary commits when no replica is left."}
  keep-log: {type: string, pattern: '[0-9]{1,6}(MB|GB|TB)', default: 1GB, description: "How much WAL a server keeps for a side that is away, such as 500MB or 20GB."}
  lose-slots: {type: boolean, default: false, description: "Whether a switchover may lose logical replication slots."}
  delete: {type: string, enum: [afterwards, first], default: afterwards, description: "When a base backup replaces the old content: `afterwards`, or `first`, which needs no room for both."}
  copy-rate: {type: string, pattern: '(([1-9][0-9]{0,2}|1000)MB)?', default: "", description: "The most that a base backup reads from the primary in a second, from 1MB to 1000MB."}
  pgbackrest: {type: string, pattern: '(\w[\w.-]*)?', default: "", description: "The stanza of pgBackRest from whose newest backup a replica is rebuilt, such as main."}
  pgbackrest-config: {type: string, pattern: "(/.+)?", default: "", description: "The settings of pgBackRest, if they are not in their usual place, such as /srv/pgbackrest.conf."}
  accept: {type: list, pattern: '[\w-]+(:\S+)?', default: "", description: "The findings of `examine` that you accept, each NAME or NAME:OBJECT, such as unlogged-tables."}
  standbys: {type: list, pattern: '[\w.:-]+:[0-9]{1,5}', default: "", description: "Further replicas that follow the primary, each HOST:PORT, such as db.north.example.com:5432."}
onlyWith: {route: standbys}
canary:
  postgres:
    host: ${side.host}
    port: ${side.port}
    database: ${side.database}
    user: ${side.client-user}
    password: {secret: "${side.client-password}"}
    tls: {ca: "${side.tls}"}
    # One row reuses its own space, so a file shows whether the disk has room. The advisory lock tells a commit that hangs from another client's lock.
    sql: |
      SET LOCAL lock_timeout = 500;
      DO $b$ DECLARE room text; key int := hashtext('baton_canary'); BEGIN
      IF NOT pg_try_advisory_xact_lock(key, hashtext(current_setting('application_name'))) THEN
        RAISE system_error USING MESSAGE = 'an earlier write has not been committed';
      ELSIF to_regclass('public.baton_canary') IS NULL THEN
        IF EXISTS (SELECT FROM pg_publication WHERE puballtables) THEN
          RAISE 'a new table would stop the subscribers of this database; give the service another with: {database: …}';
        END IF;
        PERFORM pg_advisory_xact_lock(key);
        CREATE TABLE IF NOT EXISTS public.baton_canary (sender text PRIMARY KEY, count bigint NOT NULL);
      END IF;
      IF current_setting('is_superuser') = 'off' THEN RETURN; END IF;
      room := current_setting('data_directory') || '/baton.room';
      EXECUTE format('COPY (SELECT repeat(''x'', 16384)) TO %L; COPY (SELECT WHERE false) TO %1$L', room);
      END $b$;
      INSERT INTO public.baton_canary VALUES (current_setting('application_name'), 1)
        ON CONFLICT (sender) DO UPDATE SET count = baton_canary.count + 1 RETURNING count
# The verbs with a year report their progress, so Baton ends them when they stand still.
commands:
  status: {run: exec "$BATON_PROGRAM" driver postgres status, secrets: &secrets {PGPASSWORD: "${params.password}"}}
  examine: {run: exec "$BATON_PROGRAM" driver postgres examine, secrets: *secrets}
  start: {run: exec "$BATON_PROGRAM" driver postgres start, timeout: 8760h}
  stop: {run: exec "$BATON_PROGRAM" driver postgres stop, timeout: 1h}
  promote: {run: exec "$BATON_PROGRAM" driver postgres promote, secrets: *secrets, timeout: 8760h}
  follow: {run: exec "$BATON_PROGRAM" driver postgres follow, secrets: *secrets, timeout: 8760h}
  export: {run: exec "$BATON_PROGRAM" driver postgres export}
  import: {run: exec "$BATON_PROGRAM" driver postgres import}
  prepare: {run: exec "$BATON_PROGRAM" driver postgres prepare, secrets: *secrets, timeout: 30m}
  rehearse: {run: exec "$BATON_PROGRAM" driver postgres rehearse, secrets: *secrets}
  synchronize: {run: exec "$BATON_PROGRAM" driver postgres synchronize, secrets: *secrets, timeout: 30s}
  route: {run: exec "$BATON_PROGRAM" driver postgres route, secrets: *secrets}
  guard: {run: exec "$BATON_PROGRAM" driver postgres guard}
  release: {run: exec "$BATON_PROGRAM" driver postgres release, secrets: *secrets}
# With `failover: watch`. These have names of their own, so that an agent which is too old refuses them.
watch:
  commands:
    status: {run: exec "$BATON_PROGRAM" driver postgres watch-status, secrets: *secrets}
    examine: {run: exec "$BATON_PROGRAM" driver postgres watch-examine, secrets: *secrets}
  canary:
    postgres:
      host: ${side.host}
      port: ${side.port}
      database: ${side.database}
      user: ${side.client-user}
      password: {secret: "${side.client-password}"}
      tls: {ca: "${side.tls}"}
      sql: |
        SET TRANSACTION READ ONLY;
        DO $b$ BEGIN IF pg_is_in_recovery() THEN RAISE cannot_connect_now USING MESSAGE = 'the server is a replica'; END IF; END $b$
# For `baton apply --dry-run`.
changes:
  - "the canary creates the table `baton_canary`, and writes to it once a second from each region"
  - "the data directories get files whose names begin with `baton`"
  - "when it lets a replica follow or commits wait, Baton changes postgresql.auto.conf, and creates replication slots"
