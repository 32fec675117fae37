"""An authority for the servers of a world."""

import shutil
from pathlib import Path

from lab.system import run
from lab.world import ROOT

AUTHORITY = ROOT / "authority.crt"
NEW_KEY = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]


def issue(stem: Path, address: str, owner: str = "root") -> tuple[Path, Path]:
    """A new certificate and its key."""
    if not AUTHORITY.exists():
        run(*NEW_KEY, "-subj", "/CN=ca", "-keyout", AUTHORITY.with_suffix(".key"), "-out", AUTHORITY)
    certificate, key = stem.with_suffix(".crt"), stem.with_suffix(".key")
    extensions = ["-addext", "basicConstraints=CA:FALSE", "-addext", f"subjectAltName=IP:{address}"]
    run(*NEW_KEY, "-subj", "/CN=shop", "-keyout", key, "-out", certificate, "-CA", AUTHORITY, "-CAkey", AUTHORITY.with_suffix(".key"), *extensions)
    for file in (certificate, key):
        shutil.chown(file, owner)
    return certificate, key
