"""The chapters of the course, the stories of each, and the words by which a teacher looks for them."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Mapping

from consensus_lab.scenarios.catalogue import scenario_files

CHAPTERS = {
    "ping": "Why distribution is hard",
    "copies": "Why distribution is hard",
    "clocks": "Why distribution is hard",
    "transactions": "Why distribution is hard",
    "two-phase-commit": "Two-phase commit",
    "three-phase-commit": "Three-phase commit",
    "voting": "Paxos",
    "paxos": "Paxos",
    "multi-paxos": "Multi-Paxos",
    "election": "Leader election",
    "zab": "ZAB",
    "zookeeper": "ZooKeeper",
}
"""The title of the chapter that teaches a protocol. A protocol without a row is a chapter of its own name."""
KEY_STORIES = (
    *("ping/answer-lost", "copies/partition-consistent", "copies/partition-available", "clocks/by-stamp"),
    *("two-phase-commit/commits", "two-phase-commit/one-votes-no", "two-phase-commit/coordinator-crashes-undecided"),
    *("three-phase-commit/commits", "three-phase-commit/coordinator-crashes-undecided"),
    "three-phase-commit/partition-splits",
    *("paxos/one-proposer", "paxos/value-adopted", "paxos/highest-wins", "paxos/duel"),
    *("multi-paxos/normal", "multi-paxos/hole", "multi-paxos/two-leaders"),
    *("election/three-servers-start", "election/longer-log-wins", "election/later-epoch-wins"),
    *("zab/normal", "zab/proposal-discarded", "zab/commit-survives", "zab/four-ways"),
    *("zookeeper/cut-and-expired", "zookeeper/watch-fires-once", "zookeeper/exclusive-lock", "zookeeper/holder-paused"),
)
"""The few of each chapter that a lecture needs."""
PAIRS = (
    {"zookeeper/herd-effect", "zookeeper/no-herd"},
    {"zookeeper/holder-paused", "zookeeper/fencing"},
    {"copies/partition-consistent", "copies/partition-available"},
    {"paxos/highest-wins", "paxos/without-p2c"},
)
"""Stories that are best seen side by side."""
TOPICS = {
    "2pc xa two phase atomic commit 二阶段提交 两阶段提交": "two-phase-commit",
    "3pc three phase nonblocking non-blocking 三阶段提交": "three-phase-commit",
    "synod basic paxos single-decree 共识": "paxos",
    "smr rsm replicated state machine raft 状态机复制": "multi-paxos",
    "fle fast leader election fastleaderelection 快速选举 选主": "election",
    "atomic broadcast 原子广播": "zab",
    "acid isolation 隔离级别 事务": "transactions",
    "lamport logical timestamp causality 逻辑时钟 因果": "clocks",
    "cap base eventual consistency availability 最终一致性 可用性": "copies",
    "rpc two generals 三态 两军问题": "ping/answer-lost ping/request-lost",
    "blocking blocked blocks in doubt uncertain spof 同步阻塞 单点问题": (
        "two-phase-commit/coordinator-crashes-undecided two-phase-commit/only-informed-lost "
        "two-phase-commit/commit-lost-by-partition three-phase-commit/coordinator-crashes-undecided"
    ),
    "split brain split-brain network partition 脑裂 网络分区": (
        "three-phase-commit/partition-splits multi-paxos/two-leaders zab/isolated-leader election/two-leaders "
        "election/minority-never-elects copies/two-writers zookeeper/holder-paused"
    ),
    "livelock dueling duelling proposers liveness 活锁 活性": (
        "paxos/duel paxos/duel-without-end paxos/backoff-ends-the-duel"
    ),
    "flp impossibility 不可能": "paxos/adversary",
    "diff trunc snap synchronization 数据同步": "zab/four-ways",
    "diff 差异化同步": "zab/late-joiner",
    "trunc truncate rollback 回滚同步": "zab/trunc zab/proposal-discarded",
    "crash recovery failover 崩溃恢复": "zab/commit-survives zab/proposal-discarded election/leader-lost",
    "quorum majority 多数派 过半": "paxos/majority-lost paxos/quorums-that-do-not-meet election/minority-never-elects",
    "stale read linearizability 线性一致性": "zab/stale-read multi-paxos/deposed-leader-reads multi-paxos/read-index",
    "idempotent exactly once duplicate 幂等": "multi-paxos/retransmitted-request zookeeper/lost-answer",
    "dirty read 脏读": "transactions/read-uncommitted",
    "phantom 幻读": "transactions/repeatable-read",
    "thundering herd 羊群效应 惊群": "zookeeper/herd-effect zookeeper/no-herd",
    "mutex distributed lock 分布式锁": "zookeeper/exclusive-lock zookeeper/shared-lock",
    "gc pause fencing token zombie": "zookeeper/holder-paused zookeeper/fencing",
    "cas optimistic locking 乐观锁": "zookeeper/versions",
    "ephemeral heartbeat session expiry 临时节点 心跳 会话过期": "zookeeper/cut-and-expired",
    "acl permissions 权限": "zookeeper/rights",
}
"""Words that titles lack, with the protocols or stories that they mean; the best story comes first."""


def chapters() -> dict[str, list[str]]:
    """The names of the stories, by the title of their chapter, in the order of the course."""
    found: dict[str, list[str]] = {}
    for name in scenario_files():
        protocol = name.partition("/")[0]
        found.setdefault(CHAPTERS.get(protocol, protocol), []).append(name)
    return found


def search(typed: str, texts: Mapping[str, str]) -> list[str]:
    """The names whose text or topics have all typed words. Topics count most, then whole words, then key stories."""
    words = unicodedata.normalize("NFKC", typed).casefold().split()
    ranks = {}
    for name, text in texts.items():
        meant = {name, re.split("[/:]", name)[0]}
        topics = {
            topic: at for topic, names in TOPICS.items() for at, each in enumerate(names.split()) if each in meant
        }
        hits = [[at for topic, at in topics.items() if " " * word.isascii() + word in f" {topic}"] for word in words]
        text = f"{name} {text}".casefold()
        others = [word for word, hit in zip(words, hits, strict=True) if not hit]
        if all(word in text for word in others):
            parts = len({*others} - {*re.findall(r"\w+", text)})
            ranks[name] = len(others), parts, sum(min(hit) for hit in hits if hit), name not in KEY_STORIES
    return sorted(ranks, key=ranks.__getitem__)
