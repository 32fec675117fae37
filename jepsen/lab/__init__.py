"""Regions, hosts, servers, clients and faults for trials with real servers. `jepsen/trials.md` explains them."""
