"""Writes what a program has seen as lines of JSON. All hosts share the monotonic clock."""

import json
import os
import time


def record(**facts: object) -> None:
    os.write(1, json.dumps({"at": time.monotonic(), **facts}).encode() + b"\n")
