"""The audit log, which audit.enable turns on: the logger ``consensus_lab.audit`` records each write with its client.

(Apache: audit/ZKAuditProvider.java, Slf4jAuditLogger.java.)
"""

import logging

from consensus_lab.zookeeper.core.processors.audit import Audit, Fields, line
from consensus_lab.zookeeper.serve.configuration.settings import Settings
from consensus_lab.zookeeper.serve.monitoring.environment import user_name

LOG = logging.getLogger("consensus_lab.audit")


def _log_line(text: str, succeeded: bool) -> None:
    """Log a line: as info if the operation succeeded, and as an error if it failed, as Apache does."""
    LOG.log(logging.INFO if succeeded else logging.ERROR, "%s", text)


def audit_log(settings: Settings) -> Audit | None:
    """Return what the core needs to log its clients' operations, or None if the audit log is off."""
    return Audit(user_name(), _log_line) if settings.audit else None


def audit_server_event(operation: str, result: str) -> None:
    """Log an operation of the server itself, such as serverStart."""
    fields: Fields = {"user": user_name(), "operation": operation}
    _log_line(line(fields, result), succeeded=True)
