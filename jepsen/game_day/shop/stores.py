"""Connections to the shop's two stores. Each lasts until an error, and gives a silent host up after two seconds."""

import os
import socket
import threading
from typing import Any

import psycopg2  # type: ignore
import redis  # type: ignore

ERRORS = (psycopg2.Error, redis.RedisError)


class Database:
    def __init__(self, side: str) -> None:
        self.side = side
        self.connection: Any = None

    def add(self, item: str) -> None:
        if not self.connection or self.connection.closed:
            patience = "connect_timeout=2 tcp_user_timeout=2000 keepalives_idle=1 keepalives_interval=1"
            self.connection = psycopg2.connect(patience, host=os.environ[self.side], user="postgres")
            self.connection.autocommit = True
        self.connection.cursor().execute("INSERT INTO orders VALUES (%s) ON CONFLICT DO NOTHING", [item])


class Cache:
    def __init__(self, side: str) -> None:
        self.side = side
        patience = {socket.TCP_USER_TIMEOUT: 2000, socket.TCP_KEEPIDLE: 1, socket.TCP_KEEPINTVL: 1}
        self.connection = redis.Redis(os.environ[side], socket_connect_timeout=2, socket_keepalive=True, socket_keepalive_options=patience)

    def add(self, item: str) -> None:
        self.connection.sadd("orders", item)


STORES: dict[str, type[Database | Cache]] = {"db": Database, "cache": Cache}
SIDES = {"db": ["east", "west", "north"], "cache": ["east", "west"]}


class AnySide:
    """Stays with a side until that fails, as drivers with a list of hosts do."""

    def __init__(self, store: str) -> None:
        self.connect = STORES[store]
        self.sides = [self.connect(side) for side in SIDES[store]]
        self.lock = threading.Lock()

    def add(self, item: str) -> str | None:
        """The side that has taken the item."""
        if not self.lock.acquire(timeout=4):
            return None
        try:
            # The first connection may only be stale, so its side gets a second try.
            for _ in range(len(self.sides) + 1):
                try:
                    self.sides[0].add(item)
                    return self.sides[0].side
                except ERRORS:
                    # An open connection to a standby would hang without a timeout if that freezes.
                    self.sides.append(self.connect(self.sides.pop(0).side))
            return None
        finally:
            self.lock.release()
