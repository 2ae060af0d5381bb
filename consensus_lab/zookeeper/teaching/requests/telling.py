"""Tells the life of a request: a sentence for each step, its bytes, its code, and where the course teaches it.

Each sentence says only what its event has recorded. A step that is missing was not recorded, which does not prove that
it did not happen: an old one may have left its file.
"""

from collections.abc import Iterable

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Bytes, Field
from consensus_lab.zookeeper.teaching.requests.events import Code, Event
from consensus_lab.zookeeper.teaching.requests.fields import REST, labelled, operation
from consensus_lab.zookeeper.teaching.requests.lives import Life
from consensus_lab.zookeeper.teaching.requests.pieces import agreement, where_taught
from consensus_lab.zookeeper.wire.numbers import hexadecimal, zxid_text
from consensus_lab.zookeeper.wire.opcodes import OpCode, Perms

RULES = frozenset(
    {"forward", "propose", "log_proposal", "may_commit", "commit", "synchronise", "revalidate", "answer_sync"}
)
"""Methods that the course teaches. A step is named after one of them, rather than after a helper that it calls."""


# -- the bytes ---------------------------------------------------------------------------------------------------------


def packet(step: Event) -> Board:
    """The bytes of a step."""

    def shown(field: Field) -> Field:
        if field.name == REST and not field.data:
            return Field(tr("the rest"), b"", tr("{count} bytes, not recorded", count=field.value), "grey")
        if not field.data:
            return field._replace(value=tr("secret, not recorded"))
        is_zxid = "zxid" in field.name and len(field.data) == 8
        number = int.from_bytes(field.data, "big", signed=True)
        return labelled(field._replace(value=zxid_text(number)) if is_zxid and number > 0 else field)

    return Board({}, Bytes("", tuple(map(shown, step.fields))))


# -- the code ----------------------------------------------------------------------------------------------------------


def function_of(step: Event) -> Code:
    """The function after which a step is named. A student's rule counts before the library's that it extends."""

    def method(code: Code) -> str:
        return code.name.rpartition(".")[2]

    if not step.code:
        return Code()
    notable = [code for code in step.code if code.own or method(code) in RULES]
    chosen = notable[0] if notable else step.code[0]
    for code in step.code:
        if code.own and method(code) == method(chosen):
            return code
    return chosen


def whose(code: Code) -> str:
    return tr("your own code") if code.own else tr("the library's code")


def taught(life: Life, step: Event) -> str:
    """The function of a step, whose it is, and where the course teaches it."""
    code = function_of(step)
    piece = where_taught(life, step)
    where = tr("lesson {lesson}, chapter “{chapter}”", lesson=piece.lesson, chapter=piece.chapter)
    return f"{code.name} · {whose(code)} · {where}"


# -- a request as a whole ----------------------------------------------------------------------------------------------


def value_of(step: Event | None, name: str) -> str:
    """The value of the first field with this name."""
    for field in step.fields if step else ():
        if field.name == name:
            return field.value
    return ""


def is_reconnect(life: Life) -> bool:
    """Whether a request is a greeting that names an existing session."""
    is_greeting = life.origin.type == OpCode.create_session
    return is_greeting and value_of(life.origin, "session_id") not in ("", "0x0")


def is_expiry(life: Life) -> bool:
    """Whether a session ends without a request of its client."""
    origin = life.origin
    return origin.type == OpCode.close_session and origin.kind == "txn" and not origin.xid


def title(life: Life) -> str:
    """Such as ``create /pizza``."""
    origin = life.origin
    if origin.type == OpCode.create_session:
        return tr("reconnect") if is_reconnect(life) else tr("new session")
    if is_expiry(life):
        return tr("session expires")
    return f"{operation(origin.type)} {value_of(origin, 'path')}".strip()


def first_error(step: Event) -> str:
    """The error in a reply or a transaction, or "". That of a multi follows the results OK of earlier operations."""
    for field in step.fields:
        if field.name == "err" and field.value != "OK":
            return field.value
    return ""


def says_expired(reply: Event) -> bool:
    """Whether this is the reply to a greeting, and refuses the session."""
    return value_of(reply, "timeout") == "0"


def outcome(life: Life) -> str:
    """What its client was told, in a word."""
    reply = life.first("reply")
    if reply is None:
        return tr("no reply") if life.first("arrive") else ""
    if life.origin.type == OpCode.multi and value_of(reply, "type") == "error":  # its header says OK all the same
        return _error_of_write(life, reply) or tr("rejected")
    if says_expired(reply):
        return tr("expired")
    return value_of(reply, "err") or "OK"


def summary(life: Life) -> list[str]:
    """Where the write is durable, and which rule has committed it."""
    if not life.zxid and not life.first("fsync"):
        return [tr("No transaction or disk write is recorded for this request.")]
    return [_where_durable(life), _how_committed(life)]


def _where_durable(life: Life) -> str:
    disks: dict[int, str] = {}  # by server
    for number, step in enumerate(life.steps, 1):
        if step.kind == "fsync" and step.ok and step.server not in disks:
            disks[step.server] = tr("server {server} (step {at})", server=step.server, at=number)
        elif step.kind == "cut":
            disks.pop(step.server, None)
    listed = tr(", ").join(disks.values()) or tr("no recorded disk")
    return tr("Durable on: {disks}.", disks=listed)


def _how_committed(life: Life) -> str:
    if life.way == "alone":
        return tr("A single server needs no votes: its log alone commits a write.")
    commit = life.commit
    if commit is None:
        return tr("No commit of it is recorded.")
    code = function_of(commit)
    lesson, _ = agreement(life)
    facts = {"at": life.steps.index(commit) + 1, "rule": code.name, "lesson": lesson, "whose": whose(code)}
    return tr("Committed in step {at} by {rule}: lesson {lesson}, {whose}.", **facts)


# -- a step ------------------------------------------------------------------------------------------------------------


def named(servers: Iterable[int]) -> str:
    """Such as "servers 1 and 2"."""
    numbers = [str(server) for server in servers]
    if not numbers:
        return tr("no server")
    if len(numbers) == 1:
        return tr("server {number}", number=numbers[0])
    return tr("servers {first} and {last}", first=tr(", ").join(numbers[:-1]), last=numbers[-1])


def sentence(life: Life, step: Event) -> str:
    """What a server did in this step, and why."""
    sentences = _about_sessions() | _about_syncs() | _until_the_transaction() | _after_the_transaction()
    # A key such as "txn: refused" is for a special case of its kind.
    parts = [sentences.get(f"{step.kind}: {_case(life, step)}") or sentences[step.kind]]
    if step.kind == "fsync" and step.ok and step.records > 1:
        parts.append(tr("Other records in the same fsync: {more}."))
    reason = _reason(life, step)
    if reason:
        parts.append(reason)

    rights = [right.name or "" for right in Perms if right & step.number and right is not Perms.ALL]
    facts = {
        **step._asdict(),
        "others": named(step.others),
        "request": title(life),
        "operation": operation(step.type),
        "session": hexadecimal(life.session),
        "zxid": zxid_text(life.zxid),
        "outcome": outcome(life),
        "error": _error_of_write(life, step),
        "right": "/".join(rights),
        "watcher": hexadecimal(step.number),
        "last": zxid_text(step.number),
        "ms": f"{step.took / 1000:.2f}",
        "more": step.records - 1,
    }
    return " ".join(parts).format(**facts)


def _error_of_write(life: Life, step: Event) -> str:
    """The error with which a write is refused, or "". That of a long multi is beyond the recorded fields."""
    failed_operation = life.first("operation")
    return failed_operation.name if failed_operation else first_error(step)


def _case(life: Life, step: Event) -> str:
    """Which of the sentences for its kind a step needs."""
    return _case_of_request(life, step) or _case_of_agreement(life, step) or ("yes" if step.ok else "no")


def _case_of_request(life: Life, step: Event) -> str:
    """The special cases of the steps that depend on the kind of request."""
    is_sync = life.origin.type == OpCode.sync
    match step.kind:
        case "change" | "turn_away":
            return step.name
        case "forward" if is_reconnect(life) and life.way != "log":
            return _case_of_reconnect(life, step)
        case "txn" if is_expiry(life):
            return "expiry"
        case "txn" if _error_of_write(life, step):
            return "refused"
        case "read" if is_sync:
            return "sync"
        case "reply" if is_sync and life.first("decide"):
            return "sync"
        case "apply" if step.ok:
            return operation(step.type)
    return ""


def _case_of_agreement(life: Life, step: Event) -> str:
    """The special cases of the steps with which the servers agree on a write."""
    is_own_message = step.others == (step.server,)
    match step.kind:
        case "ask" if step.ok and step.number != life.zxid:  # the question was about a later write
            return "batch"
        case "ask" if is_own_message and not step.ok:
            return "own"
        case "hear" if is_own_message:
            return "own"
        case "log" if life.way == "log":
            return "forced" if step.ok else "unforced"
        case "fsync" if life.way == "log":
            # A replicated log may write a command several times: when it is accepted, and again when it is chosen.
            fsyncs = [other for other in life.steps if other.kind == "fsync" and other.server == step.server]
            return "" if step is fsyncs[0] else "again"
    return ""


def _case_of_reconnect(life: Life, forward: Event) -> str:
    if life.origin.server in forward.others:  # version 0.5.0 recorded the leader's answer like the question
        return "answer"
    return "sync" if forward.type == OpCode.sync else "question"


def _reason(life: Life, step: Event) -> str:
    """Explain an error in the first step that shows it. Return "" for all other steps."""
    if step.kind == "operation":
        return reasons().get(step.name, "")
    if life.first("operation"):
        return ""
    if step.kind == "txn":
        return reasons().get(first_error(step), "")
    if step.kind != "reply" or life.first("txn"):
        return ""
    is_explained = any(other.kind in ("session", "verdict", "turn_away") and not other.ok for other in life.steps)
    if says_expired(step) and not is_explained:
        return tr("The server has no open session with this id and password.")
    return reasons().get(value_of(step, "err"), "")


def reasons() -> dict[str, str]:
    """Why a server answers with each error that it can send."""
    return {
        "NONODE": tr("A node that the request needs does not exist."),
        "NODEEXISTS": tr("The node already exists."),
        "NOTEMPTY": tr("The node has children."),
        "NOCHILDRENFOREPHEMERALS": tr("The parent is ephemeral, so it can have no children."),
        "BADVERSION": tr("The version is not the one that the client expects."),
        "BADARGUMENTS": tr("The path or another argument is not valid."),
        "NOAUTH": tr("The ACL does not allow it."),
        "INVALIDACL": tr("The ACL in the request is not valid for this client."),
        "AUTHFAILED": tr("The client's credentials are not accepted."),
        "SESSIONCLOSEDREQUIRESASLAUTH": tr("This server serves only clients that have authenticated."),
        "SESSIONEXPIRED": tr("The session has ended."),
        "SESSIONMOVED": tr("The session has moved to another server."),
        "EPHEMERALONLOCALSESSION": tr("A local session cannot own ephemeral nodes."),
        "QUOTAEXCEEDED": tr("The write would exceed a hard quota."),
        "NOWATCHER": tr("This connection has no such watch."),
        "NOTREADONLY": tr("This server has no quorum, so it only answers reads."),
        "THROTTLEDOP": tr("The request has waited too long in the throttle's queue."),
        "MARSHALLINGERROR": tr("The server cannot decode the request, or the quota that applies to it."),
        "UNIMPLEMENTED": tr("This server does not support this kind of request."),
        "RECONFIGDISABLED": tr("Reconfiguration is turned off."),
        "RECONFIGINPROGRESS": tr("An earlier reconfiguration is not committed yet."),
        "NEWCONFIGNOQUORUM": tr("Too few of the new members are connected and up to date."),
    }


def _about_sessions() -> dict[str, str]:
    return {
        "session": tr("Server {server} finds session {session} open and records this sign of life."),
        "session: no": tr("Server {server} finds that the session is over."),
        "turn_away": tr("Server {server} rejects the client."),
        "turn_away: busy": tr("Server {server} rejects the client because too many clients are connecting."),
        "turn_away: ahead": tr(
            "Server {server} rejects the client because the client has seen a later zxid than this server has."
        ),
        "turn_away: read-only": tr("Server {server} rejects the client because it has no quorum and is read-only."),
        "turn_away: password": tr("Server {server} finds that the password does not match session {session}."),
        "forward: question": tr("Server {server} asks {others} whether the session is open, in the message {name}."),
        "forward: answer": tr("Server {server} answers {others}, in the message {name}."),
        "verdict": tr("Server {server} answers {others}: the session is open, and may move."),
        "verdict: no": tr("Server {server} answers {others}: the leader has no such open session."),
        "txn: expiry": tr("Server {server} expires session {session}, which is also a transaction: {zxid}."),
    }


def _about_syncs() -> dict[str, str]:
    return {
        "forward: sync": tr(
            "Server {server} sends a sync to {others}, so that the client will see its earlier writes."
        ),
        "hold_sync": tr("Server {server} holds the sync back until it has committed its latest write, {last}."),
        "answer_sync": tr("Server {server} has committed all writes before the sync, so it sends SYNC to {others}."),
        "synced": tr("Server {server} receives SYNC after the commits of those writes, so its tree has them all."),
        "read: sync": tr("Server {server} commits the writes itself, so it has nobody to catch up with."),
        "reply: sync": tr("Server {server} has applied all entries before the sync, and sends the reply: {outcome}."),
    }


def _until_the_transaction() -> dict[str, str]:
    return {
        "arrive": tr("Server {server} reads a request from the client at {text}: {request}."),
        "forward": tr("Server {server} forwards it to {others}, in the message {name}."),
        "submit": tr("Server {server} packs it, unchecked, into a command for the replicated log."),
        "owner": tr("Server {server} checks the session: it is open, and has not moved."),
        "owner: no": tr("Server {server} checks the session and rejects the write: {name}."),
        "acl": tr("Server {server} checks the ACL {text}, which grants this client the permission {right}."),
        "acl: no": tr("Server {server} checks the ACL {text}, which denies this client the permission {right}."),
        "version": tr("Server {server} checks the version: it is {number}, as the client expects."),
        "version: no": tr("Server {server} checks the version: it is {number}, but the client expects {text}."),
        "operation": tr(
            "Server {server} undoes the whole multi, because operation {number}, {operation} {text}, fails with {name}."
        ),
        "fast": tr(
            "Server {server} checks it on the fast path: the session is open, and the ACL lets everybody write."
        ),
        "txn": tr("Server {server} makes it the transaction with zxid {zxid}."),
        "txn: refused": tr("Server {server} rejects it with {error}. The rejection is also a transaction: {zxid}."),
        "read": tr("Server {server} works out the answer from its own memory."),
        "read: yes": tr("Server {server} reads its own tree on the fast path: the ACL lets everybody read."),
        "watch": tr("Server {server} sets a watch on {text} for this connection."),
    }


def _after_the_transaction() -> dict[str, str]:
    return {
        "send": tr("Server {server} sends {name} to {others}."),
        "log": tr("Server {server} asks its disk to write it."),
        "log: no": tr("Server {server} asks its disk to write it, but will not wait for the write."),
        "log: forced": tr("Server {server} asks its disk to write it, in the record {name}."),
        "log: unforced": tr("Server {server} asks its disk to write it, in the record {name}, but will not wait."),
        "fsync: again": tr("Server {server} has another record that contains it on disk: {text}, offset {number}."),
        "fsync": tr("It is durable on server {server}: {text}, offset {number}, after an fsync of {ms} ms."),
        "fsync: no": tr("Server {server} writes it to {text}, offset {number}. With forceSync=no it is not durable."),
        "hear": tr("Server {server} receives {name} from {others}."),
        "hear: own": tr("Server {server} receives its own {name}."),
        "ask": tr("Server {server} counts the ACKs of {others}, and may_commit says yes: it commits."),
        "ask: no": tr("Server {server} counts the ACKs of {others}, and may_commit says no: it waits."),
        "ask: own": tr("Server {server} has only its own ACK, and may_commit says no: it waits."),
        "ask: batch": tr(
            "Server {server} counts the ACKs of {others} for {last}, the last write of its batch, and may_commit says "
            "yes: it commits the whole batch."
        ),
        "establish": tr(
            "Server {server} becomes the leader of epoch {number}, which commits its whole log, including this write."
        ),
        "decide": tr("Server {server}'s log delivers it at index {number}, on receiving {name} from {others}."),
        "cut": tr("Server {server} truncates it from its log, at its new leader's request."),
        "cut: yes": tr("Server {server} replaces its log with its leader's snapshot, which may lack this write."),
        "change": tr("Server {server} creates {text} in its tree."),
        "change: delete": tr("Server {server} deletes {text} from its tree."),
        "change: set_acl": tr("Server {server} changes the ACL of {text} in its tree."),
        "change: set_data": tr("Server {server} changes the data of {text} in its tree."),
        "apply": tr("Server {server} applies the transaction, which leaves its tree unchanged."),
        "apply: createSession": tr("Server {server} adds session {session} to its table of sessions."),
        "apply: closeSession": tr("Server {server} ends session {session}."),
        "fire": tr("Server {server} fires a watch: session {watcher} receives {name} for {text}."),
        "reply": tr("Server {server} sends the reply to its client: {outcome}."),
        "lost": tr("The client's connection to server {server} ends before the reply."),
    }
