"""A shop on three hosts with systemd, through an upgrade, moves, outages and a restore."""
