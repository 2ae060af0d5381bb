"""What the board calls the timers of these protocols."""

from consensus_lab.language.sentences import tr


def timer_words() -> dict[str, str]:
    """By the name of the class, because several protocols have a class of their own for the same timer."""
    return {
        "AcksOverdue": tr("the wait for acknowledgements"),
        "AnswerOverdue": tr("the wait for an answer"),
        "CommitOverdue": tr("the wait for a decision"),
        "ConnectTimeout": tr("the attempt to connect"),
        "DecisionOverdue": tr("the wait for a decision"),
        "ElectionOverdue": tr("the wait for a better candidate"),
        "FinalizeWait": tr("the wait for a better vote"),
        "GrantEnds": tr("the end of a granted lease"),
        "HeartbeatDue": tr("the next heartbeat"),
        "InitLimit": tr("the wait for a quorum"),
        "LeaderSilent": tr("the wait for a leader"),
        "LeaseEnds": tr("the end of one lease period"),
        "NothingLearned": tr("the wait for a chosen value"),
        "NotificationTimeout": tr("the wait for votes"),
        "OtherOverdue": tr("the reply timeout"),
        "Overdue": tr("the time limit of an attempt"),
        "PreAcksOverdue": tr("the wait for acknowledgements"),
        "PreCommitOverdue": tr("the wait for PreCommit"),
        "ReadTimeout": tr("the wait to hear the leader"),
        "ReportsOverdue": tr("the wait for state reports"),
        "RequestOverdue": tr("the wait for the vote request"),
        "Tick": tr("the next ping"),
        "Unanswered": tr("the wait for an answer"),
        "VotesOverdue": tr("the wait for votes"),
    }
