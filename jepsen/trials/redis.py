"""The driver `redis` in the setups of production. The stories of `scripts/failovers` have the faults of hosts and networks."""

import json
import re
import shutil
from collections.abc import Callable
from functools import partial

from lab import redis
from lab.redis import DURABLE, Redis, SecuredRedis
from lab.system import attempt, run, wait_for
from lab.world import ROOT, frozen, inside, mount_disk, write_file
from trials.settings import require_classed
from trials.store import PAGES, Store, empty
from trials.trial import Group, Suite

FAST_COPIES = "repl-diskless-sync-delay 0\n"
SETTINGS = r"^(?!cluster).*(repl(?!y)|slave|master|primary|aof|append|rdb|save|maxmemory|shutdown|propagat|^dir|dbfile|databases|port$)"


def with_redis(settings: str = DURABLE, *login: str) -> Callable[[str], Redis]:
    return partial(Redis, settings=FAST_COPIES + settings, login=login)


group: Group[Store[Redis]] = Group("redis", redis.NEEDS, Store, Store.require_all_rows)


@group.trial(with_redis("save ''"), suite=Suite.CI)
def restarts_without_its_data(store: Store[Redis]) -> None:
    """A supervisor is faster than Baton, and the copy would fetch the empty data set at once. The server has just removed Baton's line."""
    file = {"apiVersion": "baton/v1", "kind": "Service", "metadata": {"name": "shop"}, "spec": store.east.service([store.east, store.west])}
    warnings = attempt(*store.cluster.command, "apply", "--dry-run", write_file("shop.json", json.dumps(file))).stderr
    assert "restarts takes no writes" in warnings and "cuts off its replicas" in warnings, warnings
    store.manage()
    store.pause_client()
    store.east.ask("CONFIG", "REWRITE")
    store.east.kill()
    store.east.by_hand("start")
    store.client.turn.release()
    store.swap()
    store.await_whole()
    store.move()
    assert not PAGES.exists(), PAGES.read_text()


@group.trial(with_redis(f"{DURABLE}\nrepl-timeout 3600"))
def dead_handshake(store: Store[Redis]) -> None:
    """One connection of the copy gets no answer, and neither the server nor the kernel would give it up."""
    store.manage()
    run(*inside("west"), "sh", "-c", "echo 100 > /proc/sys/net/ipv4/tcp_syn_retries")
    store.world.stall("east", store.east.port, {"west"})
    store.west.ask("CLIENT", "KILL", "TYPE", "master")
    port = wait_for("a new connection", lambda: re.findall(r":(\d+) .*-server", run(*inside("west"), "ss", "-Hntp", "state", "syn-sent")))[0]
    store.world.block("west", int(port))
    store.world.unstall()
    store.await_whole()


@group.trial(with_redis("save ''"))
def restarts_empty_again_and_again(store: Store[Redis]) -> None:
    """After three failovers, Baton still leaves a primary that serves nobody. The keeper of the successor dies in the last one."""
    store.manage()
    store.may_flap = True
    for number in range(5):
        store.pause_client()
        store.primary.kill()
        (store.primary.data / "dump.rdb").unlink(missing_ok=True)
        store.primary.by_hand("start")
        store.client.turn.release()
        store.swap()
        if number == 4:
            store.world.kill("keeper", store.primary.region)
            store.world.spawn("keeper", store.primary.region)
        store.require_all_rows()


@group.trial(with_redis())
def restarts_and_is_lost(store: Store[Redis]) -> None:
    """The restart resets the offset."""
    store.manage()
    store.east.ask("SETRANGE", "history", 50_000_000, "x")
    store.east.by_hand("restart")
    store.client.await_writes()
    store.await_whole()
    store.lose_primary()
    store.await_whole()
    assert not PAGES.exists(), PAGES.read_text()


def restarts_with_all_of_its_data(store: Store[Redis]) -> None:
    """Baton cannot know that its files lack no write."""
    store.manage()
    store.east.ask("SHUTDOWN", "SAVE")
    wait_for("the promotion", lambda: store.cluster.baton("run", "show", "shop-move-1"))
    store.cluster.finish("shop-move-1")
    assert [one["loss_ms"] >= 3000 for one in store.cluster.json("run", "show", "shop-move-1")["promotions"]] == [True]


group.add("restarts-from-an-append-only-file", restarts_with_all_of_its_data, with_redis())
group.add("restarts-from-a-snapshot", restarts_with_all_of_its_data, with_redis("save ''"))


@group.trial(with_redis("save ''"))
def loss_of_an_old_snapshot_is_shown(store: Store[Redis]) -> None:
    store.manage()
    store.east.ask("SAVE")
    store.client.await_writes(10)
    store.cluster.baton("service", "pause", "shop", "--reason", "a crash")
    store.east.kill()
    store.east.by_hand("start")
    wait_for("the loss of the primary", lambda: [side for side in store.show()["sides"] if side["primary"] and side["loss_ms"]])
    [move] = store.cluster.json("service", "move", "shop", "--to", "east", "--accept-loss", "--dry-run")["moves"]
    assert move["status"] == "planned" and move["loss"][0]["ms"] and "shop-move" not in store.cluster.baton("run", "list"), move
    store.cluster.baton("service", "resume", "shop")
    store.swap()


@group.trial(with_redis("save ''"))
def crashes_after_an_unseen_snapshot(store: Store[Redis]) -> None:
    """The snapshot has the last position that Baton has seen. Only the copy has the later writes."""
    store.manage()
    with frozen(*(store.world.processes["agent", region].pid for region in ("east", "west"))):
        store.client.await_writes(10)
        store.east.ask("SAVE")
        store.client.await_writes(10)
        store.pause_client()
        store.east.kill()
        store.east.by_hand("start")
    store.client.turn.release()
    store.swap()


@group.trial(with_redis())
def empty_copy_is_not_promoted(store: Store[Redis]) -> None:
    store.manage()
    store.world.power_off("east")
    store.west.kill()
    empty(store.west.data)
    store.west.by_hand("start")
    store.await_page("is down")
    assert "role:slave" in store.west.ask("INFO", "replication")
    store.boot("east")


@group.trial(with_redis(f"{DURABLE}\nuser default off\nuser baton on >sesame ~* &* +@all", "baton", "sesame"))
def acl_user_without_masterauth(store: Store[Redis]) -> None:
    store.manage(user="baton", password=f"file:{write_file('password', 'sesame')}")
    store.move()
    store.east.ask("CONFIG", "SET", "masterauth", "outdated")
    store.west.ask("CLIENT", "KILL", "TYPE", "replica")
    store.client.await_writes()
    store.await_whole()
    store.lose_primary()


@group.trial(with_redis(f"{DURABLE}\nrequirepass sesame", "sesame"))
def configuration_is_put_back(store: Store[Redis]) -> None:
    """After a move, west gets its first file again, which makes it a replica of east."""
    store.west.config.write_text(f"{store.west.config.read_text()}replicaof {store.east.host} 6379\nmasterauth sesame\n")
    first = store.west.config.read_text()
    store.manage(password=f"file:{write_file('password', 'sesame')}")
    store.move()
    store.west.config.write_text(first)
    store.west.by_hand("restart")
    store.client.await_writes()
    store.await_whole()
    store.west.ask("CONFIG", "REWRITE")
    wait_for("Baton's line", lambda: store.west.config.read_text().endswith("replicaof 127.0.0.1 1\n"))


@group.trial(with_redis())
def configuration_cannot_be_written(store: Store[Redis]) -> None:
    folder = mount_disk(ROOT / "etc", "1m")
    for server in (store.east, store.west):
        server.config.symlink_to(shutil.move(server.config, folder))
    run("mount", "-o", "remount,ro", folder)
    store.apply()
    store.await_page("end " + str(store.east.config))
    assert store.east.ask("EXISTS", "baton:lineage") == "0"
    run("mount", "-o", "remount,rw", folder)
    for server in (store.east, store.west):
        server.config.write_text(f"{server.config.read_text()}replicaof 127.0.0.1 1\n")
    run("mount", "-o", "remount,ro", folder)
    store.await_whole()
    store.move()
    store.west.by_hand("restart")
    store.client.await_writes()


@group.trial(with_redis())
def moves_while_the_copy_is_behind(store: Store[Redis]) -> None:
    store.manage()
    with frozen(*store.west.pids()):
        store.client.await_writes(10)
        name = store.cluster.json("service", "move", "shop", "--to", "west")["moves"][0]["run"]
        store.client.await_writes(10)
    store.cluster.finish(name)
    store.swap()
    store.await_whole()
    assert not list(store.east.data.glob("*discarded*"))


@group.trial(with_redis())
def discarded_writes_are_kept(store: Store[Redis]) -> None:
    store.manage()
    store.pause_client()
    store.world.cut("east")
    store.east.ask("SET", "unsent", "precious")
    store.client.turn.release()
    wait_for("the failover", lambda: store.client.side() == "west")
    store.world.heal("east")
    store.swap()
    store.await_whole()
    assert store.east.ask("EXISTS", "unsent") == "0"
    assert [b"precious" in file.read_bytes() for file in store.east.data.glob("baton.discarded-*")] == [True]


@group.trial(with_redis())
def late_writes_need_a_person(store: Store[Redis]) -> None:
    store.manage()
    store.pause_client()
    store.world.cut("east")
    store.client.turn.release()
    wait_for("the failover", lambda: store.client.side() == "west")
    store.client.await_writes(50)
    store.east.ask("SET", "late", "precious")
    store.world.heal("east")
    store.swap()
    discard(store, "east")


def discard(store: Store[Redis], region: str) -> None:
    """Baton asks, and then keeps the data in a file that it never deletes."""
    store.await_page("no failover has accounted")
    store.cluster.baton("service", "discard", "shop", region, "--reason", "the saved file will do")
    store.await_whole()
    assert [b"precious" in file.read_bytes() and "announced" not in file.name for file in store.standby.data.glob("baton.discarded-*")] == [True]


def added_side_has_keys(store: Store[Redis]) -> None:
    """It is stopped, and has only a snapshot. With an append-only file, it does not even load that."""
    settings = store.west.config.read_text()
    store.west.config.write_text(f"{settings}appendonly no\n")
    store.west.by_hand("start")
    store.west.ask("SET", "foreign", "precious")
    store.west.ask("SAVE")
    store.west.by_hand("stop")
    store.west.config.write_text(settings)
    store.apply()
    discard(store, "west")


group.add("added-side-has-keys", added_side_has_keys, with_redis("save ''"))
group.add("added-side-has-an-unread-snapshot", added_side_has_keys, with_redis())


@group.trial(with_redis(f"{DURABLE}\nrequirepass sesame\nuser repl on >open +psync +replconf +ping", "sesame"))
def own_login_stays(store: Store[Redis]) -> None:
    """The old primary takes it from the new one. The deletion gives it back to a copy that had to do without."""
    store.west.config.write_text(f"{store.west.config.read_text()}masteruser repl\nmasterauth open\n")
    store.manage(password=f"file:{write_file('password', 'sesame')}")
    store.move()
    assert "repl" in store.east.ask("CONFIG", "GET", "masteruser").split()
    store.lose_primary()
    store.await_whole()
    for server in (store.west, store.east):
        server.ask("ACL", "SETUSER", "repl", "-psync")
    store.move()
    assert "sesame" in store.east.ask("CONFIG", "GET", "masterauth")
    for server in (store.east, store.west):
        server.ask("ACL", "SETUSER", "repl", "+psync")
    print(store.cluster.baton("service", "delete", "shop"))
    assert "masteruser repl" in store.east.config.read_text().replace('"', "")
    store.manage(password=f"file:{ROOT}/password")


@group.trial(with_redis())
def flushed_and_full(store: Store[Redis]) -> None:
    """Neither a flush nor a full memory removes the lineage."""
    store.manage()
    with store.client.turn:
        store.east.ask("FLUSHALL")
        store.client.writes.clear()
        store.east.ask("CONFIG", "SET", "maxmemory", "1")
        store.await_page("OOM")
        store.east.ask("CONFIG", "SET", "maxmemory", "0")
    store.await_whole()
    assert "shop-move" not in store.cluster.baton("run", "list")
    store.lose_primary()


@group.trial(with_redis())
def crashes_after_a_flush(store: Store[Redis]) -> None:
    """No `status` has written the lineage again, and the copy has no link by the time of its next one."""
    store.manage()
    stream = re.findall(r"master_replid:(\w+)", store.west.ask("INFO", "replication"))[0]
    wait_for("a position in the present stream", lambda: stream in (store.west.data / "baton.lineage").read_text())
    store.pause_client()
    with frozen(*store.world.pids("east", "agent"), *store.world.pids("west", "agent")):
        store.east.ask("FLUSHALL")
        wait_for("the flush of the copy", lambda: not store.west.rows())
        store.client.writes.clear()
        store.east.kill()
    store.client.turn.release()
    store.swap()
    wait_for("the failover", lambda: store.client.side() == "west")
    store.await_whole()


@group.trial(with_redis())
def lost_after_its_restart(store: Store[Redis]) -> None:
    """The host dies while the copy is closed, and waits for the data of the primary's new process."""
    store.manage()
    store.east.config.write_text(f"{store.east.config.read_text()}repl-diskless-sync-delay 60\n")
    store.pause_client()
    store.east.by_hand("stop")
    store.client.turn.release()
    wait_for("a closed copy", lambda: store.show()["lease"]["keepers"] == {"east": "open", "west": "closed"})
    store.world.power_off("east")
    store.swap()
    wait_for("the failover", lambda: store.client.side() == "west")
    store.client.writes[:] = [write for write in store.client.writes if write.side == "west"]
    store.boot("east")


@group.trial(with_redis())
def own_prepare_refuses(store: Store[Redis]) -> None:
    """The service has no `examine`. Only `baton ready` looks again within a minute."""
    verbs = {verb: f"baton driver redis {verb}" for verb in ("status", "start", "stop", "promote", "follow")}
    prepare = f'test "$BATON_MODE" = ready; if [ -e {ROOT}/expired ]; then echo the licence has expired; exit 1; fi'
    spec = store.east.service([store.east, store.west])
    store.cluster.apply("Service", "shop", sides=spec["sides"], commands=verbs | {"prepare": prepare}, **{"with": spec["with"] | {"port": 6379}})
    store.await_whole()
    expired = write_file("expired", "")
    store.await_problem("the licence has expired")
    expired.unlink()
    store.await_whole()
    write_file("expired", "")
    store.cluster.baton("ready", check=False)
    assert "the licence has expired" in str(store.show()["problems"])
    expired.unlink()


@group.trial(with_redis())
def loads_slowly_or_not_at_all(store: Store[Redis]) -> None:
    store.manage()
    store.east.ask("EVAL", "for i = 1, 1000 do redis.call('SET', i, i) end", 0)
    store.east.ask("CONFIG", "SET", "appendfsync", "always")
    store.east.config.write_text(f"key-load-delay 10000\nloading-process-events-interval-bytes 1024\n{store.east.config.read_text()}")
    store.east.ask("BGREWRITEAOF")
    wait_for("the new file", lambda: "aof_rewrite_in_progress:0" in store.east.ask("INFO", "persistence"))
    store.east.kill()
    wait_for("a server that loads", lambda: "starting" in str(store.show()["sides"]))
    store.await_whole()
    with frozen(store.world.processes["agent", "west"].pid):
        store.west.kill()
        for file in store.west.data.rglob("*.aof"):
            file.write_text("damaged\n" * 100)
    store.client.await_writes()
    store.await_whole()
    assert list(store.west.data.glob("baton.discarded-*/append*"))


@group.trial(with_redis())
def refuses_other_setups(store: Store[Redis]) -> None:
    store.manage()
    for setting, value, usual in (("min-replicas-to-write", 1, 0), ("replica-read-only", "no", "yes")):
        store.west.ask("CONFIG", "SET", setting, value)
        store.require_refused_move(setting)
        wait_for("a no", lambda: setting in store.cluster.baton("ready", "shop-move", check=False))
        store.west.ask("CONFIG", "SET", setting, usual)


@group.trial(partial(SecuredRedis, settings=FAST_COPIES + DURABLE), suite=Suite.CI)
def secured(store: Store[Redis]) -> None:
    """The keeper closes a port without TLS too."""
    store.manage()
    require_classed("redis", {name.replace("slave", "replica") for name in store.east.ask("CONFIG", "GET", "*").splitlines()[::2] if re.search(SETTINGS, name)})
    store.west.ask("CONFIG", "SET", "port", 6380)
    store.west.ask("CONFIG", "REWRITE")
    store.move_and_await_protection(6380)
    store.lose_primary()


@group.trial(with_redis())
def copy_differs_from_its_primary(store: Store[Redis]) -> None:
    store.manage()
    store.west.ask("CONFIG", "SET", "maxmemory", "100mb")
    store.require_refused_move("maxmemory")
    store.west.ask("CONFIG", "SET", "maxmemory", 0)
    store.east.ask("ACL", "SETUSER", "app", "on", ">sesame", "~*", "+@all")
    store.await_problem("the users app")
    store.west.ask("ACL", "SETUSER", "app", "on", ">sesame", "~*", "+@all")
    store.west.ask("CONFIG", "SET", "protected-mode", "yes")
    store.await_problem("cannot log in as a client")
    store.west.ask("CONFIG", "SET", "protected-mode", "no")
    store.await_whole()
    store.east.ask("ACL", "SETUSER", "default", "-replicaof")
    pids = store.east.pids()[:1]
    assert attempt(*store.cluster.command, "service", "move", "shop", "--to", "west", "--wait").returncode
    assert store.east.pids()[:1] == pids
    store.east.ask("ACL", "SETUSER", "default", "+@all")


@group.trial(with_redis("save ''"))
def setting_is_not_in_its_file(store: Store[Redis]) -> None:
    store.manage()
    store.west.ask("CONFIG", "SET", "appendonly", "yes")
    store.await_problem("would start it without appendonly")
    store.west.ask("CONFIG", "REWRITE")
    store.await_whole()


@group.trial(with_redis())
def command_is_renamed_by_an_argument(store: Store[Redis]) -> None:
    store.manage()
    store.cluster.baton("service", "pause", "shop", "--reason", "a restart by hand")
    store.west.by_hand("stop")
    store.west.spawn(redis.BIN / f"{redis.BRAND}-server", store.west.config, "--rename-command", "FLUSHALL", "")
    store.west.await_start()
    store.cluster.baton("service", "resume", "shop")
    store.await_problem("would start it without rename-command")
    store.west.config.write_text(f'{store.west.config.read_text()}rename-command FLUSHALL ""\n')
    store.await_whole()


group.add("restart", Store.restart, with_redis())
group.add("restart-without-files", Store.restart, with_redis("save ''"))
