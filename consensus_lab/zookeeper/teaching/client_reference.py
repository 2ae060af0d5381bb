"""Makes the reference page of ZooKeeper's client from its code.

On a page, ``<!-- api: GROUP -->`` stands for the signatures and docstrings of one of the `GROUPS`.
"""

import inspect
import re
from collections.abc import Iterator, Mapping
from importlib import import_module
from operator import attrgetter
from typing import Any

from consensus_lab.kernel.introspection import signature_of
from consensus_lab.language.sentences import tr
from consensus_lab.site.reference import definition
from consensus_lab.site.sources import BuildFailed
from consensus_lab.zookeeper.client import errors

CLIENT = "client.ZooKeeper"  # the class of `zk`, in a simulated run and on a real server
ON_SOCKETS = "connect.Client"  # the class with the further methods that `zk` has on a real server

# Each part of the page lists names, separated by spaces, under the module or class that has them. The paths of these
# modules and classes are relative to `consensus_lab.zookeeper`. So the part "election" documents the class `Election`
# and its method `run`, from `consensus_lab.zookeeper.recipes.election`.
GROUPS: Mapping[str, Mapping[str, str]] = {
    "connect": {ON_SOCKETS: "start stop hosts set_hosts chroot unchroot normal command server_version"},
    "nodes": {CLIENT: "create create_node ensure_path exists get get_children set delete sync"},
    "counts": {CLIENT: "get_ephemerals get_all_children_number"},
    "transactions": {CLIENT: "transaction", "client.Transaction": "create delete set_data check commit"},
    "watches": {CLIENT: "add_watch remove_all_watches first"},
    "lasting-watches": {"connect": "DataWatch DataWatch.stop ChildrenWatch PatientChildrenWatch"},
    "session": {
        CLIENT: "state client_state connected client_id add_listener remove_listener state_change restart close",
        ON_SOCKETS: "last_zxid",
    },
    "retries": {ON_SOCKETS: "retry", "connect": "KazooRetry", "client": "again"},
    "administration": {
        CLIENT: "add_auth who_am_i get_acls set_acls reconfig",
        ON_SOCKETS: "auth_data",
        "client": "make_acl make_digest_acl make_digest_acl_credential",
    },
    "own-recipes": {
        CLIENT: "me new_name sleep in_background requests_sent events_heard",
        "client": "enter leave write",
        "recipes.exactly_once": "create_numbered number create_once delete_once commit_once",
    },
    "locks": {"recipes.locks": "Lock Lock.acquire Lock.release Lock.contenders WriteLock ReadLock"},
    "semaphore": {"recipes.semaphore": "Semaphore Semaphore.acquire Semaphore.release Semaphore.lease_holders"},
    "election": {"recipes.election": "Election Election.run"},
    "queues": {
        "recipes.queues": "Queue Queue.put Queue.get Queue.poll Queue.size LockingQueue LockingQueue.put "
        "LockingQueue.put_all LockingQueue.work LockingQueue.get LockingQueue.holds_lock LockingQueue.consume "
        "LockingQueue.release LockingQueue.size"
    },
    "barriers": {
        "recipes.barriers": "Barrier Barrier.create Barrier.remove Barrier.wait DoubleBarrier DoubleBarrier.enter "
        "DoubleBarrier.leave"
    },
    "configuration": {
        "recipes.configuration": "Configuration Configuration.publish Configuration.read Follower Follower.newer",
        "recipes.reading": "Reader Reader.recent Reader.certain Sighting Sighting.changes_until",
    },
    "naming": {"recipes.naming": "Numbers Numbers.next Counter Counter.value Counter.add"},
    "groups": {
        "recipes.membership": "Party Party.join Party.leave Party.members Party.changes ShallowParty",
        "recipes.services": "Instance Instance.register Instance.stay_registered instances LoadBalancer "
        "LoadBalancer.take",
    },
    "commands": {"recipes.coordination": "give_command Worker Worker.do_next Worker.last_done"},
}

PREFIXES = {CLIENT: "zk.", ON_SOCKETS: "zk.", "client.Transaction": "Transaction."}
"""The classes in `GROUPS`, with what the page writes before the names of their members. All other keys are modules."""

IRREGULAR_JAVA_NAMES = {
    "APIError": "APIErrorException",
    "ConnectionClosedError": "",
    "MarshallingError": "MarshallingErrorException",
    "NewConfigNoQuorumError": "NewConfigNoQuorum",
    "NotReadOnlyCallError": "NotReadOnlyException",
    "ReconfigInProcessError": "ReconfigInProgress",
    "RolledBackError": "",
    "SessionClosedRequireSaslError": "SessionClosedRequireAuthException",
    "SystemZookeeperError": "SystemErrorException",
}
"""The errors whose Java names do not follow from their Python names. An empty name means that Java has no such one."""


def api_reference(group: str) -> str:
    """The text for one of the `GROUPS`, or for "errors" the table of errors. Raises BuildFailed for another name."""
    if group == "errors":
        return _table_of_errors()
    if group not in GROUPS:
        raise BuildFailed(f"a part of the client's API is one of errors, {', '.join(GROUPS)}; not {group!r}")
    definitions = []
    for name, value in entries(group):
        heading = name + _signature(value)
        definitions.append(definition(heading, tr(summary_of(value))))
    return "\n".join(definitions)


def entries(group: str) -> Iterator[tuple[str, Any]]:
    """Yield each name of a group as the page writes it, such as ``await zk.get``, with the object that it names."""
    for owner_path, names in GROUPS[group].items():
        owner = _import_owner(owner_path)
        prefix = PREFIXES.get(owner_path, "")
        for name in names.split():
            value = attrgetter(name)(owner)  # unlike `getattr`, this follows the dot in a name such as Lock.acquire
            if _must_be_awaited(value):
                yield f"await {prefix}{name}", value
            else:
                yield f"{prefix}{name}", value


def _import_owner(path: str) -> object:
    """Import a module such as ``recipes.locks``, or a class such as ``client.ZooKeeper``."""
    is_class = path in PREFIXES  # its keys are all the classes on the page
    if not is_class:
        return import_module(f"consensus_lab.zookeeper.{path}")
    module_name, _, class_name = path.partition(".")
    module = import_module(f"consensus_lab.zookeeper.{module_name}")
    return getattr(module, class_name)


def _table_of_errors() -> str:
    """A table in Markdown, with the name, the code and the meaning of each error."""
    lines = [f"| {tr('exception')} | `code` | {tr('meaning')} |", "| --- | --: | --- |"]
    for error_class in error_classes():
        names = f"`{error_class.__name__}`"
        java_name = _java_name(error_class.__name__)
        if java_name:
            names += f" <br><small>Java: `{java_name}`</small>"
        meaning = tr(summary_of(error_class))
        lines.append(f"| {names} | {error_class.code.value} | {meaning} |")
    return "\n".join(lines)


def error_classes() -> list[type[errors.ZookeeperError]]:
    """The client's exceptions that have an error code, in the order of their names."""
    classes = {value for value in vars(errors).values() if inspect.isclass(value)}
    with_code = [cls for cls in classes if issubclass(cls, errors.ZookeeperError) and hasattr(cls, "code")]
    return sorted(with_code, key=lambda error_class: error_class.__name__)


def _java_name(python_name: str) -> str:
    """The name of an error among the classes of Apache's KeeperException, or "" if it has none there."""
    regular_name = python_name.removesuffix("Error") + "Exception"
    return IRREGULAR_JAVA_NAMES.get(python_name, regular_name)


def summary_of(value: object) -> str:
    """The first paragraph of an object's docstring, on one line. Raises BuildFailed if it has no docstring."""
    docstring = inspect.getdoc(value)
    if not docstring:
        raise BuildFailed(f"{value!r} is on the page of the client's API, and has no docstring")
    first_paragraph, _, _ = docstring.partition("\n\n")
    return " ".join(first_paragraph.split())


def _must_be_awaited(value: object) -> bool:
    """Whether this is an `async def`, or a plain function whose annotation says that it returns an Awaitable."""
    if not inspect.isfunction(value):
        return False
    function = inspect.unwrap(value)
    return_annotation = str(signature_of(function).return_annotation)
    return inspect.iscoroutinefunction(function) or return_annotation.startswith("Awaitable")


def _signature(value: Any) -> str:
    """The parameters of a function or class with their defaults, without `self` and types. A property has none."""
    if isinstance(value, property):
        return ""
    parameters = []
    for parameter in signature_of(value).parameters.values():
        if parameter.name != "self":
            parameters.append(parameter.replace(annotation=inspect.Parameter.empty))
    text = str(inspect.Signature(parameters))
    # A default from an enumeration prints as <Mode.NAME: 1>, but a program writes it as Mode.NAME.
    return re.sub(r"<(\w+\.\w+): \d+>", r"\1", text)
