"""The table of figures, and the plot of orders over time."""

from collections import Counter

from game_day.verdict import STORES, Outcome, Span

COLORS = {"east": "#0072b2", "west": "#56b4a0", "north": "#8e6bbf", "failed": "#d55e00"}
LEFT, WIDTH, TOP, BOTTOM = 40, 900, 100, 240


def longest(spans: list[Span]) -> float:
    return max(span.seconds() for span in spans)


def render_table(outcomes: list[Outcome]) -> str:
    of_gaps, of_losses = ([f"{name}: {figure}" for name in STORES.values()] for figure in ("gap / receipt", "lost / announced"))
    rows = [["Event", "Orders", "Errors", "Longest gap", *of_gaps, "Lost orders", *of_losses, "Late writes", "Pages", "Questions", "Load"]]
    for one in outcomes:
        gaps = [f"{longest(one.store_gaps(store)):.1f} / {longest(one.receipts[store]):.1f} s" if one.receipts.get(store) else "" for store in STORES]
        lost = {write.item for store in STORES for write in one.lost[store] if write.item.startswith("order-")}
        losses = [f"{one.lost_s(store):.1f} / {one.announced_s(store):.1f} s" if one.announced_s(store) or one.lost[store] else "" for store in STORES]
        late, questions = sum(len(one.late_writes(store)) for store in STORES), sum(page["event"] == "needs_person" for page in one.pages)
        cells = [one.event.name, len(one.orders) - one.errors(), one.errors(), f"{longest(one.gaps(one.orders)):.1f} s", *gaps, len(lost), *losses]
        rows.append(list(map(str, [*cells, late, len(one.pages), questions, f"{one.load:.1f}"])))
    widths = [max(map(len, column)) for column in zip(*rows)]
    rows.insert(1, ["-" * width for width in widths])
    return "".join(f"| {' | '.join(map(str.ljust, row, widths))} |\n" for row in rows)


def render_plot(outcomes: list[Outcome], kills: list[float]) -> str:
    """Acknowledged orders rise above the axis, and failed ones hang below it, each in the second of its answer."""
    start = outcomes[0].span.began
    seconds = int(outcomes[-1].span.ended - start) + 1
    counts = Counter((order.sides.get("db", "failed"), int(order.at - start)) for one in outcomes for order in one.orders)
    highest = max(count for (kind, _), count in counts.items() if kind != "failed")
    scale = (BOTTOM - TOP) / highest
    deepest = max(counts["failed", second] for second in range(seconds))
    floor = round(BOTTOM + deepest * scale) + 5

    def x(second: float) -> float:
        return round(LEFT + WIDTH * second / seconds, 1)

    parts = ['<title>Orders per second during the game day</title><rect width="100%" height="100%" fill="white"/>']
    for count in range(-(deepest // 5) * 5, highest + 1, 5):
        y = round(BOTTOM - count * scale)
        parts.append(f'<path d="M{LEFT} {y}h{WIDTH}" stroke="#eee"/><text x="{LEFT - 6}" y="{y + 4}" text-anchor="end">{abs(count)}</text>')
    for kind, color in COLORS.items():
        unit = scale if kind == "failed" else -scale
        steps = "".join(f"V{BOTTOM + counts[kind, second] * unit:.0f}H{x(second + 1)}" for second in range(seconds))
        parts.append(f'<path d="M{LEFT} {BOTTOM}{steps}V{BOTTOM}z" fill="{color}"/>')
    for number, one in enumerate(outcomes):
        left, y = x(one.span.began - start), 46 + number % 3 * 14
        parts.append(f'<path d="M{left} {y - 11}V{floor}" stroke="#999"/><text x="{left + 3}" y="{y}">{one.event.name}</text>')
    parts += [f'<text x="{x(kill - start)}" y="{TOP - 6}" text-anchor="middle">×</text>' for kill in kills]
    parts += [f'<text x="{x(second)}" y="{floor + 16}" text-anchor="middle">{second // 60} min</text>' for second in range(0, seconds, 60)]
    parts.append(f'<text x="{LEFT}" y="20" font-weight="bold">Orders per second</text><text x="840" y="20">× leader killed</text>')
    for left, label, color in zip((400, 520, 640, 760), ("stored in east", "stored in west", "stored in north", "failed"), COLORS.values()):
        parts.append(f'<rect x="{left}" y="11" width="10" height="10" fill="{color}"/><text x="{left + 14}" y="20">{label}</text>')
    frame = f'viewBox="0 0 {LEFT + WIDTH + 20} {floor + 26}" font-family="sans-serif" font-size="12"'
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" {frame}>', *parts, "</svg>\n"])
