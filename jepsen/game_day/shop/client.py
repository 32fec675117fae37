"""Places ten orders a second at the balancer, without waiting for earlier answers. It repeats none."""

import itertools
import json
import threading
import time
from http.client import HTTPException
from urllib.request import urlopen

from record import record


def order(item: str) -> None:
    sent = time.monotonic()
    try:
        with urlopen(f"http://127.0.0.1/{item}", b"", timeout=5) as answer:
            record(item=item, sent=sent, sides=json.load(answer))
    except (OSError, HTTPException, ValueError) as error:
        record(item=item, sent=sent, sides={}, error=repr(error))


began = time.monotonic()
for number in itertools.count():
    time.sleep(max(0, began + number / 10 - time.monotonic()))
    threading.Thread(target=order, args=[f"order-{number}"]).start()
