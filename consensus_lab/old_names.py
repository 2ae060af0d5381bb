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
MOVED_TOGETHER = {
    ("check", "check.engine"): "bounds fingerprints freeze search",
    ("check", "check.liveness"): "components fairness goals graph quotient",
    ("check", "sim"): "adversary coverage",
    ("grading", "grading.authoring"): "changed_rules kits lesson_check wrong_answers wrong_predictions wrong_schedules",
    ("grading", "grading.servers"): "apache beside_kazoo ensemble_clients ensemble_talk real_ensemble",
    ("grading", "grading.stories"): "prediction_stories schedule_games vote_stories zookeeper_stories",
    ("grading", "old_versions"): "single_call slow_disk",
    ("lab", "analysis"): "goals histories linting",
    ("lab", "grading"): "grade lessons predictions reports schedules workbook",
    ("lab", "scenarios"): "adversaries catalogue claims contrast costs export scenario script spacetime time_limit",
    ("lab", "scenarios.on_tcp"): "cluster outcomes role role_main",
    ("protocols.zab", "protocols.zab.reconfiguration"): "configuration members reconfig",
    ("serve", "zookeeper.serve.configuration"): "config core_settings jvm_flags properties settings",
    ("serve", "zookeeper.serve.monitoring"): """
        admin admin_commands ensemble_facts environment four_letter http java_text jvm_metrics metrics observation
        pauses prometheus statistics""",
    ("serve", "zookeeper.serve.security"): """
        audit_log client_login handshakes jaas jks key_stores port_unification sasl tls""",
    ("serve", "zookeeper.serve.storage"): """
        child data_dir group_commit housekeeping recovery snappy snapshot_file txn_log_file""",
    ("serve.quorum", "zookeeper.serve.recordings"): "following merging recording",
    ("site", "site.tables"): "concurrency contrast costs polynomials transitions",
    ("zookeeper", "zookeeper.core"): """
        acl acl_cache acl_text authority change_record changes connection containers data_node data_tree database
        digest ephemeral_type identification large_requests processors quota replay requests server session_opening
        sessions settings snapshot txn_log_format txns watches""",
    ("zookeeper", "zookeeper.wire"): "digest_md5 errors framing jute layouts numbers opcodes paths records",
}
"""Modules that have kept their names, by their old and their new package."""

MOVED = {
    **{f"{old}.{name}": f"{new}.{name}" for (old, new), names in MOVED_TOGETHER.items() for name in names.split()},
    "check.columns": "check.engine.numpy_states",
    "check.dead_letters": "check.engine.partial_order",
    "check.effects": "check.engine.numpy_moves",
    "check.engines": "check.engine.select_engine",
    "check.flight": "check.engine.network_encoding",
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
    "check.sentences": "sim.step_sentences",
    "check.sights": "check.engine.numpy_invariants",
    "check.space": "check.engine.state_space",
    "check.symmetry": "check.symmetry.symmetric_search",
    "check.views": "check.engine.state_view",
    "client": "zookeeper.connect",
    "client.shell": "zookeeper.shell",
    "cluster": "scenarios.on_tcp",
    "contrast": "scenarios.contrast",
    "grading.generated": "grading.promises",
    "grading.generated.promises": "grading.promises.judge",
    "grading.projects.shared_state": "check.shared_state",
    "grading.servers.slow_disk": "old_versions.slow_disk",
    "lab.aftermath": "scenarios.on_tcp.stopped_cluster_view",
    "lab.asking": "scenarios.on_tcp.retrying_client",
    "lab.checking": "scenarios.targets",
    "lab.comparing": "grading.difference_from_library",
    "lab.concurrency": "analysis.concurrency_sets",
    "lab.forecasts": "grading.stories.prediction_stories",
    "lab.games": "grading.stories.schedule_games",
    "lab.grading_plugin": "grading.pytest_plugin",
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
    "lab.replaying": "scenarios.replay",
    "lab.stage": "scenarios.script_runner",
    "lab.suggesting": "scenarios.did_you_mean",
    "lab.sweep": "sweep",
    "lab.trial_main": "analysis.lint_process",
    "lab.trials": "grading.exercise_checks",
    "laboratory": "site.browser",
    "laboratory.loop_limit": "scenarios.time_limit",
    "net.disk": "net.platforms.disk",
    "protocols.zab.runs": "zookeeper.quorum.batches",
    "serve": "zookeeper.serve",
    "serve.log_file": "zookeeper.serve.storage.txn_log_file",
    "serve.quorum": "zookeeper.serve.ensemble",
    "serve.quorum.heard": "zookeeper.serve.recordings.reading",
    "serve.throttle": "zookeeper.serve.connection_limits",
    "serve.values": "zookeeper.serve.configuration.value_kinds",
    "sim.growing": "sim.append_only",
    "site.browser.loop_limit": "scenarios.time_limit",
    "site.course": "site.page_frame",
    "site.dials._bench": "site.browser.in_memory",
    "site.drawing": "board.svg",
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
    "zookeeper.serve.faults.ensemble": "zookeeper.serve.local_ensemble",
    "zookeeper.serve.free_ports": "net.ports",
    "zookeeper.simulation.earlier_recipes": "old_versions.recipes",
    "zookeeper.testing.janitor": "net.platforms.janitor",
    "zookeeper.testing.ports": "net.ports",
    "zookeeper.txn_log": "zookeeper.core.txn_log_format",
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
