"""Writes to the stores of its own host ten times a second, also while that is cut off or boots."""

import os
import threading
import time

from record import record
from stores import ERRORS, SIDES, STORES


def write(name: str, side: str) -> None:
    store = STORES[name](side)
    while True:
        sent = time.monotonic()
        item = f"{name}-{side}-{sent}"
        try:
            store.add(item)
            record(item=item, sent=sent, sides={name: side})
        except ERRORS as error:
            record(item=item, sent=sent, sides={name: side}, error=repr(error))
        time.sleep(0.1)


for name in STORES:
    if os.environ["REGION"] in SIDES[name]:
        threading.Thread(target=write, args=(name, os.environ["REGION"])).start()
