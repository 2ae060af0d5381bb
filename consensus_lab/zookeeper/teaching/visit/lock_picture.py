"""Draws "Run my lock": the servers with the lock's nodes, the clients below them, and the store at the bottom."""

from collections.abc import Iterable
from itertools import pairwise

from consensus_lab.board.terminal import Span
from consensus_lab.board.terminal.canvas import Area, Canvas
from consensus_lab.board.text import shortened
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.zab.messages import address_of
from consensus_lab.tui.board.sheet import MARGIN, Sheet
from consensus_lab.zookeeper.teaching.visit.lock_contest import Contender, Contest
from consensus_lab.zookeeper.teaching.visit.parts_page import draw_frame, write_centered

ARROW = "◀─"
WIDEST_CLIENT = 22
MOST_NODES = 5
"""A faulty lock may create nodes without end."""


def lock_picture(contest: Contest, width: int) -> Sheet:
    canvas = Canvas(width)
    count = len(contest.clients)
    gaps = (count - 1) * len(ARROW)
    client_width = max(min((width - 2 * MARGIN - gaps) // count, WIDEST_CLIENT), 6)
    whole_width = count * client_width + gaps
    servers = Area(max((width - whole_width) // 2, 0), 0, whole_width, 4)
    _draw_box(canvas, servers, "ZooKeeper", [_servers(contest), _line(contest)])
    boxes = {}
    for seat, client in enumerate(contest.clients):
        boxes[client] = Area(servers.left + seat * (client_width + len(ARROW)), servers.bottom + 1, client_width, 5)
        _draw_client(canvas, boxes[client], contest, client)
    for ahead, client in pairwise(contest.clients):
        if client.waits and ahead in map(contest.owner_of, contest.watched_by(client)):
            canvas.put(boxes[ahead].right, boxes[ahead].top + 2, ARROW, "amber", True)
    store = servers._replace(top=boxes[contest.clients[0]].bottom, height=3)
    _draw_box(canvas, store, tr("Writes to the store"), [_writes(contest)])
    return Sheet(canvas.lines())


def _draw_box(canvas: Canvas, box: Area, title: str, rows: Iterable[list[Span]]) -> None:
    draw_frame(canvas, box, "grey", is_heavy=False)
    canvas.put(box.left + 2, box.top, f" {title} ", "ink", True)
    for y, row in enumerate(rows, box.top + 1):
        x = box.left + 2
        for span in row:
            x = canvas.put(x, y, *span) + 3


def _draw_client(canvas: Canvas, box: Area, contest: Contest, client: Contender) -> None:
    state = state_of(contest, client)
    draw_frame(canvas, box, state.tone, is_heavy=client.holds)
    name = Span(f" {client.name} ", state.tone, bold=True, filled=client.holds)
    for y, span in enumerate([name, state, Span(_detail_of(contest, client), "grey")], box.top + 1):
        write_centered(canvas, box, y, [span._replace(text=shortened(span.text, box.width - 2))])
    for number in contest.servers.numbers:
        is_connected = client.report.server == contest.servers.client_address(number)
        if is_connected and client.silent_since is None and contest.servers.ensemble.servers[number].runs:
            canvas.put(box.center, box.top - 1, f"│ {address_of(number)}", "grey")


def state_of(contest: Contest, client: Contender) -> Span:
    """A few words on what a client is doing, according to its last report."""
    if client.killed:
        return Span(tr("✗ killed"), "red")
    if client.report.phase == "asking":
        return Span(_wait_of(contest, client), "amber")
    is_alone = sum(other.holds for other in contest.clients) <= 1
    return {
        "starting": Span(tr("starting"), "grey"),
        "idle": Span(tr("not in line"), "grey"),
        "holding": Span(tr("holds the lock"), "green" if is_alone else "red", bold=True),
        "paused": Span(tr("paused"), "violet", bold=True),
        "released": Span(tr("has released it"), "grey"),
        "expired": Span(tr("session expired"), "grey"),
        "failed": Span(tr("✗ exception"), "red"),
    }[client.report.phase]


def _wait_of(contest: Contest, client: Contender) -> str:
    nodes = contest.watched_by(client)
    if nodes:
        owner = contest.owner_of(nodes[-1])
        if owner is client:
            return tr("waits for itself")
        return tr("waits for {client}", client=owner.name if owner else f"#{nodes[-1].number}")
    if contest.path in client.report.watched:
        return tr("watches {path}", path=contest.path)
    return tr("wants the lock")


def _detail_of(contest: Contest, client: Contender) -> str:
    if client.silent_since is not None and contest.nodes_of(client):
        return tr("silent for {seconds} s", seconds=max(int(contest.read_at - client.silent_since), 0))
    if client.report.phase == "paused":
        return tr("thinks it holds")
    if client.report.phase == "holding" and not client.killed:
        return tr("token {token}", token=client.report.token)
    return ""


def _servers(contest: Contest) -> list[Span]:
    spans = []
    for number, server in contest.servers.ensemble.servers.items():
        name = address_of(number)
        if not server.runs:
            spans.append(Span(tr("✗ {server} is down", server=name), "red"))
        elif contest.modes.get(number) == "leader":
            spans.append(Span(tr("★ leader {server}", server=name), "blue", bold=True))
        else:
            spans.append(Span(tr("server {number}", number=name)))
    return spans


def _line(contest: Contest) -> list[Span]:
    spans = [Span(tr("Tickets in {path}:", path=contest.path), "grey")]
    for node in contest.line[:MOST_NODES]:
        owner = contest.owner_of(node)
        spans.append(Span(f" #{node.number} {owner.name} " if owner else f" #{node.number} ", "teal", filled=True))
    if len(contest.line) > MOST_NODES:
        spans.append(Span("…", "grey"))
    return spans if contest.line else [*spans, Span(tr("none"), "grey")]


def _writes(contest: Contest) -> list[Span]:
    spans = []
    for earlier, write in enumerate(contest.writes):
        words = f"{write.client} #{write.token}"
        is_late = any(other.token > write.token for other in contest.writes[:earlier])
        if write.is_accepted and is_late:
            spans.append(Span(tr("{write} accepted too late", write=words), "red", bold=True))
        elif write.is_accepted:
            spans.append(Span(f"✓ {words}"))
        else:
            spans.append(Span(tr("✗ {write} rejected", write=words), "amber", bold=True))
    return spans or [Span(tr("none"), "grey")]
