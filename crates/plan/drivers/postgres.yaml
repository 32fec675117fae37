# The driver `postgres`. Its scripts read these values from their environment.
params:
  port: {type: integer, min: 1, max: 65535, default: 5432, description: "The port of the server."}
  data: {type: string, pattern: "(/.+)?", default: "", description: "The data directory, such as /srv/postgres. Default: the package's directory for the port."}
  bin: {type: string, pattern: "(/.+)?", default: "", description: "The directory with pg_ctl, such as /usr/pgsql-17/bin. Default: the package's programs for the data."}
  user: {type: string, pattern: '\S+', default: postgres, description: "A superuser of the database that may connect for replication, such as postgres."}
  password: {type: string, pattern: "((env|file):.+)?", default: "", description: "Where the agents read the password: env:NAME or file:PATH."}
  tls: {type: string, pattern: "(host|.*[/.].*)?", default: "", description: "To require TLS: a PEM file with the servers' CA, such as /etc/ssl/db-ca.pem, or `host` for the CAs of the agent's host."}
  database: {type: string, pattern: '.+', default: postgres, description: "The database in which the canary keeps its table `baton_canary`."}
  owner: {type: string, pattern: '[\w.-]+', default: postgres, description: "The user who owns the server, for agents that run as root."}
  scratch: {type: string, pattern: "/.*", default: /var/tmp, description: "Where a drill puts its copy of the database, such as /var/tmp."}
  synchronous: {type: boolean, default: false, description: "Whether commits wait for any one standby that streams."}
  commit-alone: {type: boolean, default: true, description: "Whether a synchronous primary commits when no standby is left."}
  keep-log: {type: string, pattern: '[0-9]{1,6}(MB|GB|TB)', default: 1GB, description: "How much log a server keeps for a side that is away, such as 500MB or 20GB."}
  lose-slots: {type: boolean, default: false, description: "Whether a planned move may lose logical replication slots."}
  delete: {type: string, enum: [afterwards, first], default: afterwards, description: "When a new copy replaces the old content: `afterwards`, or `first`, which needs no room for both."}
  standbys: {type: list, pattern: '[\w.:-]+:[0-9]{1,5}', default: "", description: "Further standbys that follow the primary, each HOST:PORT, such as db.north.example.com:5432."}
onlyWith: {route: standbys}
canary:
  postgres:
    host: ${side.host}
    port: ${side.port}
    database: ${side.database}
    user: ${side.user}
    password: {secret: "${side.password}"}
    tls: {ca: "${side.tls}"}
    # One row reuses its own space, so a file shows whether the disk has room. The advisory lock tells a commit that hangs from another client's lock.
    sql: |
      SET LOCAL lock_timeout = 500;
      DO $canary$ DECLARE room text := current_setting('data_directory') || '/baton.room'; BEGIN
        IF NOT pg_try_advisory_xact_lock(hashtext('baton_canary'), hashtext(current_setting('application_name'))) THEN
          RAISE 'an earlier write has not been committed' USING ERRCODE = 'system_error';
        END IF;
        IF to_regclass('public.baton_canary') IS NULL THEN
          IF EXISTS (SELECT FROM pg_publication WHERE puballtables) THEN
            RAISE 'a new table would stop the subscribers of this database; give the service another with: {database: …}';
          END IF;
          PERFORM pg_advisory_xact_lock(hashtext('baton_canary'));
          CREATE TABLE IF NOT EXISTS public.baton_canary (sender text PRIMARY KEY, count bigint NOT NULL);
        END IF;
        EXECUTE format('COPY (SELECT repeat(''x'', 16384)) TO %L', room);
        EXECUTE format('COPY (SELECT WHERE false) TO %L', room);
      END $canary$;
      INSERT INTO public.baton_canary VALUES (current_setting('application_name'), 1)
        ON CONFLICT (sender) DO UPDATE SET count = baton_canary.count + 1 RETURNING count
commands:
  status:
    run:
      - sh
      - -euc
      - !include postgres-status.sh
      - postgres-status
    secrets: &secrets {PGPASSWORD: "${params.password}"}
  start:
    run:
      - sh
      - -euc
      - !include postgres-start.sh
      - postgres-start
    timeout: 12h
  stop:
    run:
      - sh
      - -euc
      - !include postgres-stop.sh
      - postgres-stop
    timeout: 1h
  promote:
    run:
      - sh
      - -euc
      - !include postgres-promote.sh
      - postgres-promote
    secrets: *secrets
    timeout: 12h
  follow:
    run:
      - sh
      - -euc
      - !include postgres-follow.sh
      - postgres-follow
    secrets: *secrets
  prepare:
    run:
      - sh
      - -euc
      - !include postgres-prepare.sh
      - postgres-prepare
    secrets: *secrets
    timeout: 30m
  rehearse:
    run:
      - sh
      - -euc
      - !include postgres-rehearse.sh
      - postgres-rehearse
    secrets: *secrets
  synchronize:
    run:
      - sh
      - -euc
      - !include postgres-synchronize.sh
      - postgres-synchronize
    secrets: *secrets
    timeout: 30s
  route:
    run:
      - sh
      - -fuc
      - !include postgres-route.sh
      - postgres-route
    secrets: *secrets
