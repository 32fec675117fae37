"""Each driver classes all settings of its server that could matter to a failover."""

from lab.system import PROJECT


def require_classed(driver: str, names: set[str]) -> None:
    lines = (PROJECT / f"crates/drivers/src/{driver}/settings.txt").read_text().splitlines()
    classed = {name for line in lines if not line.startswith("#") for name in line.rpartition(":")[2].split()}
    assert len(names) > 30 and names <= classed, names - classed
