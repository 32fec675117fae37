"""Trials with real servers. `jepsen/trials.md` explains them."""
