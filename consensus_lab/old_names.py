"""Old import paths, and where each module is now.

A program, a trace or an exercise may name a module by the path that it had in an earlier version. `MOVED` is the one
table of those paths. A row also covers what lies below it: `lab.mutants` stands for `lab.mutants.paxos`, too.
"""

from __future__ import annotations

import importlib
import importlib.util
import sys
from collections.abc import Callable, Sequence
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from importlib.abc import Loader
else:
    Loader = object  # importlib.abc would add a tenth to the time that every command takes to start

ROOT = f"{__package__}."
MOVED = {
    "check.adversary": "sim.adversary",
    "check.bounds": "check.engine.bounds",
    "check.columns": "check.engine.numpy_states",
    "check.components": "check.liveness.components",
    "check.coverage": "sim.coverage",
    "check.dead_letters": "check.engine.partial_order",
    "check.effects": "check.engine.numpy_moves",
    "check.engines": "check.engine.select_engine",
    "check.fairness": "check.liveness.fairness",
    "check.fingerprints": "check.engine.fingerprints",
    "check.flight": "check.engine.network_encoding",
    "check.freeze": "check.engine.freeze",
    "check.fuzz.appearance": "check.incremental.monitor",
    "check.fuzz.borrowing": "check.fuzz.cached_nodes",
    "check.fuzz.chains": "check.fuzz.nodes",
    "check.fuzz.finding": "check.fuzz.report",
    "check.fuzz.inplace": "check.fuzz.nodes",
    "check.fuzz.lookout": "check.incremental.monitor",
    "check.fuzz.machines": "check.fuzz.nodes",
    "check.fuzz.mutable_nodes": "check.fuzz.nodes",
    "check.fuzz.reflexes": "check.fuzz.cached_nodes",
    "check.fuzz.run": "check.fuzz.simulation",
    "check.fuzz.scene": "check.incremental.recorded_view",
    "check.fuzz.shrink": "check.fuzz.shortening",
    "check.fuzz.strikes": "check.fuzz.faults",
    "check.fuzz.vigil": "check.incremental.monitor",
    "check.fuzz.watching": "check.incremental.questions",
    "check.fuzz.weather": "check.fuzz.fault_profile",
    "check.goals": "check.liveness.goals",
    "check.graph": "check.liveness.graph",
    "check.growth": "check.engine.unbounded_fields",
    "check.hashing": "check.engine.hash_tables",
    "check.history": "check.engine.decision_order",
    "check.keeping": "sim.trace_files",
    "check.kinship": "check.symmetry.symmetric_roles",
    "check.lasso": "check.liveness.fair_cycles",
    "check.layout": "check.engine.packed_state",
    "check.levels": "check.engine.numpy_search",
    "check.liveness": "check.liveness.eventually",
    "check.local": "check.engine.local_states",
    "check.memo": "check.engine.cached_moves",
    "check.memory": "check.engine.memory_usage",
    "check.orbits": "check.symmetry.orbits",
    "check.orders": "check.engine.depth_first",
    "check.quotient": "check.liveness.quotient",
    "check.search": "check.engine.search",
    "check.sentences": "sim.step_sentences",
    "check.sights": "check.engine.numpy_invariants",
    "check.space": "check.engine.state_space",
    "check.symmetry": "check.symmetry.symmetric_search",
    "check.views": "check.engine.state_view",
    "client": "zookeeper.connect",
    "client.shell": "zookeeper.shell",
    "cluster": "scenarios.on_tcp",
    "contrast": "scenarios.contrast",
    "grading.apache": "grading.servers.apache",
    "grading.beside_kazoo": "grading.servers.beside_kazoo",
    "grading.changed_rules": "grading.authoring.changed_rules",
    "grading.ensemble_clients": "grading.servers.ensemble_clients",
    "grading.ensemble_talk": "grading.servers.ensemble_talk",
    "grading.generated": "grading.promises",
    "grading.generated.promises": "grading.promises.judge",
    "grading.kits": "grading.authoring.kits",
    "grading.lesson_check": "grading.authoring.lesson_check",
    "grading.prediction_stories": "grading.stories.prediction_stories",
    "grading.projects.shared_state": "check.shared_state",
    "grading.real_ensemble": "grading.servers.real_ensemble",
    "grading.schedule_games": "grading.stories.schedule_games",
    "grading.servers.slow_disk": "old_versions.slow_disk",
    "grading.single_call": "old_versions.single_call",
    "grading.slow_disk": "old_versions.slow_disk",
    "grading.vote_stories": "grading.stories.vote_stories",
    "grading.wrong_answers": "grading.authoring.wrong_answers",
    "grading.wrong_predictions": "grading.authoring.wrong_predictions",
    "grading.wrong_schedules": "grading.authoring.wrong_schedules",
    "grading.zookeeper_stories": "grading.stories.zookeeper_stories",
    "lab.adversaries": "scenarios.adversaries",
    "lab.aftermath": "scenarios.on_tcp.stopped_cluster_view",
    "lab.asking": "scenarios.on_tcp.retrying_client",
    "lab.catalogue": "scenarios.catalogue",
    "lab.checking": "scenarios.targets",
    "lab.claims": "scenarios.claims",
    "lab.cluster": "scenarios.on_tcp.cluster",
    "lab.comparing": "grading.difference_from_library",
    "lab.concurrency": "analysis.concurrency_sets",
    "lab.contrast": "scenarios.contrast",
    "lab.costs": "scenarios.costs",
    "lab.export": "scenarios.export",
    "lab.forecasts": "grading.stories.prediction_stories",
    "lab.games": "grading.stories.schedule_games",
    "lab.goals": "analysis.goals",
    "lab.grade": "grading.grade",
    "lab.grading_plugin": "grading.pytest_plugin",
    "lab.histories": "analysis.histories",
    "lab.lessons": "grading.lessons",
    "lab.linting": "analysis.linting",
    "lab.loading": "scenarios.user_files",
    "lab.mutants": "mutants",
    "lab.mutants.election_stories": "mutants.election",
    "lab.mutants.multi_paxos.stories": "mutants.multi_paxos",
    "lab.mutants.paxos.stories": "mutants.paxos",
    "lab.mutants.predictions": "grading.authoring.wrong_predictions",
    "lab.mutants.schedules": "grading.authoring.wrong_schedules",
    "lab.mutants.three_phase_commit.stories": "mutants.three_phase_commit",
    "lab.mutants.three_phase_commit.wrong": "mutants.three_phase_commit",
    "lab.mutants.two_phase_commit.stories": "mutants.two_phase_commit",
    "lab.mutants.zab.leaders": "mutants.zab",
    "lab.mutants.zab.learners": "mutants.zab",
    "lab.mutants.zab.stories": "mutants.zab",
    "lab.outcomes": "scenarios.on_tcp.outcomes",
    "lab.predictions": "grading.predictions",
    "lab.replaying": "scenarios.replay",
    "lab.reports": "grading.reports",
    "lab.role": "scenarios.on_tcp.role",
    "lab.role_main": "scenarios.on_tcp.role_main",
    "lab.scenario": "scenarios.scenario",
    "lab.schedules": "grading.schedules",
    "lab.script": "scenarios.script",
    "lab.spacetime": "scenarios.spacetime",
    "lab.stage": "scenarios.script_runner",
    "lab.suggesting": "scenarios.did_you_mean",
    "lab.sweep": "sweep",
    "lab.time_limit": "scenarios.time_limit",
    "lab.trial_main": "analysis.lint_process",
    "lab.trials": "grading.exercise_checks",
    "lab.workbook": "grading.workbook",
    "laboratory": "site.browser",
    "laboratory.loop_limit": "scenarios.time_limit",
    "net.disk": "net.platforms.disk",
    "protocols.zab.configuration": "protocols.zab.reconfiguration.configuration",
    "protocols.zab.members": "protocols.zab.reconfiguration.members",
    "protocols.zab.reconfig": "protocols.zab.reconfiguration.reconfig",
    "protocols.zab.runs": "zookeeper.quorum.batches",
    "serve": "zookeeper.serve",
    "serve.admin": "zookeeper.serve.monitoring.admin",
    "serve.admin_commands": "zookeeper.serve.monitoring.admin_commands",
    "serve.audit_log": "zookeeper.serve.security.audit_log",
    "serve.child": "zookeeper.serve.storage.child",
    "serve.client_login": "zookeeper.serve.security.client_login",
    "serve.config": "zookeeper.serve.configuration.config",
    "serve.core_settings": "zookeeper.serve.configuration.core_settings",
    "serve.data_dir": "zookeeper.serve.storage.data_dir",
    "serve.ensemble_facts": "zookeeper.serve.monitoring.ensemble_facts",
    "serve.environment": "zookeeper.serve.monitoring.environment",
    "serve.four_letter": "zookeeper.serve.monitoring.four_letter",
    "serve.group_commit": "zookeeper.serve.storage.group_commit",
    "serve.handshakes": "zookeeper.serve.security.handshakes",
    "serve.housekeeping": "zookeeper.serve.storage.housekeeping",
    "serve.http": "zookeeper.serve.monitoring.http",
    "serve.jaas": "zookeeper.serve.security.jaas",
    "serve.java_text": "zookeeper.serve.monitoring.java_text",
    "serve.jks": "zookeeper.serve.security.jks",
    "serve.jvm_flags": "zookeeper.serve.configuration.jvm_flags",
    "serve.jvm_metrics": "zookeeper.serve.monitoring.jvm_metrics",
    "serve.key_stores": "zookeeper.serve.security.key_stores",
    "serve.log_file": "zookeeper.serve.storage.txn_log_file",
    "serve.metrics": "zookeeper.serve.monitoring.metrics",
    "serve.observation": "zookeeper.serve.monitoring.observation",
    "serve.pauses": "zookeeper.serve.monitoring.pauses",
    "serve.port_unification": "zookeeper.serve.security.port_unification",
    "serve.prometheus": "zookeeper.serve.monitoring.prometheus",
    "serve.properties": "zookeeper.serve.configuration.properties",
    "serve.quorum": "zookeeper.serve.ensemble",
    "serve.quorum.following": "zookeeper.serve.recordings.following",
    "serve.quorum.heard": "zookeeper.serve.recordings.reading",
    "serve.quorum.merging": "zookeeper.serve.recordings.merging",
    "serve.quorum.recording": "zookeeper.serve.recordings.recording",
    "serve.recovery": "zookeeper.serve.storage.recovery",
    "serve.sasl": "zookeeper.serve.security.sasl",
    "serve.settings": "zookeeper.serve.configuration.settings",
    "serve.snappy": "zookeeper.serve.storage.snappy",
    "serve.snapshot_file": "zookeeper.serve.storage.snapshot_file",
    "serve.statistics": "zookeeper.serve.monitoring.statistics",
    "serve.throttle": "zookeeper.serve.connection_limits",
    "serve.tls": "zookeeper.serve.security.tls",
    "serve.txn_log_file": "zookeeper.serve.storage.txn_log_file",
    "serve.values": "zookeeper.serve.configuration.value_kinds",
    "sim.growing": "sim.append_only",
    "site.browser.loop_limit": "scenarios.time_limit",
    "site.concurrency": "site.tables.concurrency",
    "site.contrast": "site.tables.contrast",
    "site.costs": "site.tables.costs",
    "site.course": "site.page_frame",
    "site.dials._bench": "site.browser.in_memory",
    "site.drawing": "board.svg",
    "site.polynomials": "site.tables.polynomials",
    "site.transitions": "site.tables.transitions",
    "tui.actions": "tui.app",
    "tui.actions.asking": "tui.playback",
    "tui.actions.base": "tui.app",
    "tui.actions.branches": "tui.app",
    "tui.actions.choices": "tui.app",
    "tui.actions.reasons": "tui.app",
    "tui.actions.time": "tui.app",
    "tui.actions.view": "tui.app",
    "tui.desk": "tui.view_model",
    "tui.graph": "tui.screens.partition",
    "tui.offers": "tui.next_steps",
    "tui.painting": "tui.diagram_renderer",
    "tui.screens.claims": "tui.screens.invariants",
    "tui.screens.lab": "tui.screens.stepping",
    "tui.telling": "tui.describe",
    "tui.tones": "tui.colours",
    "tui.widgets.network": "tui.widgets.nodes",
    "tui.widgets.source": "tui.widgets.rule",
    "zookeeper.acl": "zookeeper.core.acl",
    "zookeeper.acl_cache": "zookeeper.core.acl_cache",
    "zookeeper.acl_text": "zookeeper.core.acl_text",
    "zookeeper.authority": "zookeeper.core.authority",
    "zookeeper.change_record": "zookeeper.core.change_record",
    "zookeeper.changes": "zookeeper.core.changes",
    "zookeeper.connection": "zookeeper.core.connection",
    "zookeeper.containers": "zookeeper.core.containers",
    "zookeeper.data_node": "zookeeper.core.data_node",
    "zookeeper.data_tree": "zookeeper.core.data_tree",
    "zookeeper.database": "zookeeper.core.database",
    "zookeeper.digest": "zookeeper.core.digest",
    "zookeeper.digest_md5": "zookeeper.wire.digest_md5",
    "zookeeper.ephemeral_type": "zookeeper.core.ephemeral_type",
    "zookeeper.errors": "zookeeper.wire.errors",
    "zookeeper.framing": "zookeeper.wire.framing",
    "zookeeper.identification": "zookeeper.core.identification",
    "zookeeper.jute": "zookeeper.wire.jute",
    "zookeeper.large_requests": "zookeeper.core.large_requests",
    "zookeeper.layouts": "zookeeper.wire.layouts",
    "zookeeper.numbers": "zookeeper.wire.numbers",
    "zookeeper.opcodes": "zookeeper.wire.opcodes",
    "zookeeper.paths": "zookeeper.wire.paths",
    "zookeeper.processors": "zookeeper.core.processors",
    "zookeeper.quota": "zookeeper.core.quota",
    "zookeeper.records": "zookeeper.wire.records",
    "zookeeper.replay": "zookeeper.core.replay",
    "zookeeper.requests": "zookeeper.core.requests",
    "zookeeper.serve.faults.ensemble": "zookeeper.serve.local_ensemble",
    "zookeeper.serve.free_ports": "net.ports",
    "zookeeper.server": "zookeeper.core.server",
    "zookeeper.session_opening": "zookeeper.core.session_opening",
    "zookeeper.sessions": "zookeeper.core.sessions",
    "zookeeper.settings": "zookeeper.core.settings",
    "zookeeper.simulation.earlier_recipes": "old_versions.recipes",
    "zookeeper.snapshot": "zookeeper.core.snapshot",
    "zookeeper.testing.janitor": "net.platforms.janitor",
    "zookeeper.testing.ports": "net.ports",
    "zookeeper.txn_log": "zookeeper.core.txn_log_format",
    "zookeeper.txn_log_format": "zookeeper.core.txn_log_format",
    "zookeeper.txns": "zookeeper.core.txns",
    "zookeeper.watches": "zookeeper.core.watches",
}
"""Old path to new path, both without the package's own name."""
RENAMED: dict[str, str] = {
    "check.lint:Line": "check.lint:TrialStep",
    "check.lint:told": "check.lint:sorted_findings",
    "check.linearizability:Ruling": "check.linearizability:HistoryRuling",
    "check.linearizability:Verdict": "check.linearizability:HistoryVerdict",
    "check.liveness:SELDOM": "check.liveness.eventually:CLOCK_INTERVAL",
    "check.liveness:SMALLEST": "check.liveness.eventually:FIRST_CYCLE_SEARCH",
    "grading.recipe_checks:events_heard": "old_versions.comparing:events_heard",
    "grading.recipe_checks:same_answers": "old_versions.comparing:same_answers",
    "lab.asking:Asking": "scenarios.on_tcp.retrying_client:RetryingClient",
    "lab.loading:line_of": "scenarios.user_modules:line_of",
    "lab.loading:load_class": "scenarios.user_modules:load_class",
    "lab.loading:load_module": "scenarios.user_modules:load_module",
    "lab.replaying:told_by": "scenarios.targets:steps_of_target",
    "lab.sweep.campaign:WideCampaign": "sweep.campaign:ParallelCampaign",
    "lab.sweep:WideCampaign": "sweep:ParallelCampaign",
    "protocols.zab.runs:RunPeer": "zookeeper.quorum.batches:BatchPeer",
    "protocols.zab.runs:with_runs": "zookeeper.quorum.batches:with_missed",
    "serve.quorum.heard:Heard": "zookeeper.serve.recordings.reading:Entry",
    "tui.desk:Desk": "tui.view_model:ViewModel",
    "tui.offers:Offer": "tui.next_steps:NextStep",
    "tui.offers:offers": "tui.next_steps:next_steps",
    "tui.painting:Painter": "tui.diagram_renderer:DiagramRenderer",
    "tui.screens.lab:LabScreen": "tui.screens.stepping:SteppingScreen",
    "tui.telling:said": "tui.describe:choice_text",
    "tui.telling:standing": "tui.describe:node_status",
    "tui.tones:Tones": "tui.colours:Colours",
    "zookeeper.processors.audit:Deed": "zookeeper.core.processors.audit:AuditEntry",
    "zookeeper.replay:Birth": "zookeeper.core.replay:Create",
    "zookeeper.replay:read_birth": "zookeeper.core.replay:read_create",
    "zookeeper.requests:Row": "zookeeper.core.requests:Batch",
}
"""Renamed classes and functions: "old.module:Name" to "new.module:Name"."""
EMPTY = ("lab",)
"""Old packages that held modules and nothing else."""


def new_path(old: str) -> str | None:
    """Where the module of this old path is now, or None if it never moved."""
    name, rest = old.removeprefix(ROOT), ""
    while name and name not in MOVED:
        name, _, last = name.rpartition(".")
        rest = f".{last}{rest}"
    return f"{ROOT}{MOVED[name]}{rest}" if name else None


def names_of(old: str) -> Callable[[str], Any]:
    """The `__getattr__` of a module that has an old path: it looks each name up in its new place."""

    def find(name: str) -> Any:
        renamed = RENAMED.get(f"{old.removeprefix(ROOT)}:{name}")
        if renamed:
            module, _, now = renamed.partition(":")
            return getattr(importlib.import_module(ROOT + module), now)
        place = new_path(old)
        if place is None or (name.startswith("__") and name != "__all__"):
            raise AttributeError(f"module {old!r} has no attribute {name!r}")
        module_now = importlib.import_module(place)
        if name == "__all__" and not hasattr(module_now, name):  # ``import *`` would look into the empty old module
            return [public for public in vars(module_now) if not public.startswith("_")]
        return getattr(module_now, name)

    return find


class OldPaths(Loader):
    """Finds a module by its old path, when no module has that path today."""

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """An old module name that gives the module in its new place."""
        if not name.startswith(ROOT):
            return None
        if name.removeprefix(ROOT) not in EMPTY:
            place = new_path(name)
            if place is None or not _exists(place):
                return None
        return ModuleSpec(name, OldPaths(), is_package=True)

    def create_module(self, spec: ModuleSpec) -> None:
        """Python makes the module object itself."""

    def exec_module(self, module: ModuleType) -> None:
        """Nothing is copied: each name is looked up when it is asked for."""
        module.__dict__["__getattr__"] = names_of(module.__name__)


def _exists(place: str) -> bool:
    try:
        return importlib.util.find_spec(place) is not None
    except ModuleNotFoundError:
        return False


def install() -> None:
    """Let imports find modules by their old paths."""
    if not any(isinstance(finder, OldPaths) for finder in sys.meta_path):
        sys.meta_path.append(OldPaths())
