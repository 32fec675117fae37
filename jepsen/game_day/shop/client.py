"""Places five orders a second, without waiting for earlier answers. It repeats none."""

import itertools
import json
import os
import threading
import time
from http.client import HTTPException
from urllib.request import urlopen

from dns.exception import DNSException  # type: ignore
from dns.resolver import Cache, Resolver  # type: ignore
from record import record

resolver = Resolver(configure=False)
resolver.nameservers, resolver.cache = [os.environ["outside"]], Cache()


def find_shop() -> str:
    """The balancer, and later the address of the shop's name, which is kept for its whole TTL."""
    return f"{resolver.resolve('shop.example.com.')[0]}:8000" if os.path.exists("/opt/shop/new-name") else "127.0.0.1"


def order(item: str) -> None:
    sent = time.monotonic()
    try:
        with urlopen(f"http://{find_shop()}/{item}", b"", timeout=5) as answer:
            record(item=item, sent=sent, sides=json.load(answer))
    except (OSError, HTTPException, ValueError, DNSException) as error:
        record(item=item, sent=sent, sides={}, error=repr(error))


began = time.monotonic()
for number in itertools.count():
    time.sleep(max(0, began + number / 5 - time.monotonic()))
    threading.Thread(target=order, args=[f"order-{number}"]).start()
