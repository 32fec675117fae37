"""Connections to the shop's three stores. Each lasts until an error, and gives a silent host up after two seconds."""

import os
import socket
import threading
import time
from collections.abc import Callable
from functools import partial
from typing import Any, Protocol

import psycopg2  # type: ignore
import redis  # type: ignore
from record import record

ERRORS = (psycopg2.Error, redis.RedisError)
SIDES = {"db": ["east", "west", "north"], "cache": ["east", "west"], "stock": ["east", "west"]}
REGION_AT = {os.environ[region]: region for region in SIDES["db"]}
PASSWORD, AUTHORITY = os.environ["PASSWORD"], "/etc/ssl/shop/authority.crt"
REDIS_TLS = {"ssl": True, "ssl_ca_certs": AUTHORITY, "ssl_check_hostname": True}
REDIS_OPTIONS = {
    "username": "shop",
    "password": PASSWORD,
    "socket_connect_timeout": 2,
    "socket_keepalive": True,
    "socket_keepalive_options": {socket.TCP_USER_TIMEOUT: 2000, socket.TCP_KEEPIDLE: 1, socket.TCP_KEEPINTVL: 1},
}


def has_new_settings() -> bool:
    """A flag, so that no program needs a restart to use PgBouncer and Sentinel."""
    return os.path.exists("/opt/shop/new-settings")


class Route(Protocol):
    def add(self, item: str) -> str:
        """The side that has taken the item."""

    def close(self) -> None:
        """The next item opens a new connection."""


class Database:
    """The server or the pooler in a region."""

    def __init__(self, region: str, port: int = 5432) -> None:
        self.login = f"host={os.environ[region]} port={port} dbname=postgres user=shop password={PASSWORD} sslmode=verify-full sslrootcert={AUTHORITY}"
        self.connection: Any = None

    def add(self, item: str) -> str:
        if not self.connection or self.connection.closed:
            self.connection = psycopg2.connect(f"{self.login} connect_timeout=2 tcp_user_timeout=2000 keepalives_idle=1 keepalives_interval=1")
            self.connection.autocommit = True
        cursor = self.connection.cursor()
        cursor.execute("WITH added AS (INSERT INTO orders VALUES (%s) ON CONFLICT DO NOTHING) SELECT host(inet_server_addr())", [item])
        return REGION_AT[cursor.fetchone()[0]]

    def close(self) -> None:
        if self.connection:
            self.connection.close()


class Cache:
    def __init__(self, side: str) -> None:
        self.side = side
        self.client = redis.Redis(os.environ[side], 6380, **REDIS_OPTIONS, **REDIS_TLS)

    def add(self, item: str) -> str:
        self.client.sadd("orders", item)
        return self.side

    def close(self) -> None:
        self.client.connection_pool.disconnect()


class SentinelCache:
    """Asks the agents for the primary."""

    def __init__(self) -> None:
        agents = redis.Sentinel([(host, 26379) for host in REGION_AT], sentinel_kwargs={"password": PASSWORD, "socket_timeout": 1, **REDIS_TLS})
        self.primary = agents.master_for("cache", **REDIS_OPTIONS, **REDIS_TLS)

    def add(self, item: str) -> str:
        self.primary.sadd("orders", item)
        return REGION_AT[self.primary.connection_pool.master_address[0]]

    def close(self) -> None:
        self.primary.connection_pool.disconnect()


STORES: dict[str, Callable[[str], Route]] = {"db": Database, "cache": Cache, "stock": partial(Database, port=5433)}


class AnyRoute:
    """Stays with a route until that fails, as drivers with a list of hosts do."""

    def __init__(self, *routes: Route) -> None:
        self.routes = list(routes)
        self.lock = threading.Lock()

    def add(self, item: str) -> str | None:
        """The side that has taken the item."""
        if not self.lock.acquire(timeout=4):
            return None
        try:
            # The first connection may only be stale, so its route gets a second try.
            for _ in range(len(self.routes) + 1):
                try:
                    return self.routes[0].add(item)
                except ERRORS:
                    # An open connection to a standby would hang without a timeout if that freezes.
                    self.routes[0].close()
                    self.routes.append(self.routes.pop(0))
            return None
        finally:
            self.lock.release()


def any_side(store: str) -> AnyRoute:
    return AnyRoute(*map(STORES[store], SIDES[store]))


def keep_writing(writer: str, name: str, side: str, pause_s: float) -> None:
    """Starts a thread that writes to one side of a store, and records each answer."""

    def write(store: Route) -> None:
        while True:
            sent = time.monotonic()
            item = f"{writer}-{name}-{side}-{sent}"
            try:
                store.add(item)
                record(item=item, sent=sent, sides={name: side})
            except ERRORS as error:
                record(item=item, sent=sent, sides={name: side}, error=repr(error))
            time.sleep(pause_s)

    threading.Thread(target=write, args=[STORES[name](side)]).start()
