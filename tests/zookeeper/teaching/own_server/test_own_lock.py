"""The learner's three exercises become one lock and one store."""

from pathlib import Path

import pytest

from consensus_lab.grading.exercise_checks import script
from consensus_lab.language.bad_input import BadInput
from consensus_lab.plugins.catalogue import make_cast
from consensus_lab.zookeeper.recipes.locks import Lock
from consensus_lab.zookeeper.teaching.own_server.lock_classes import lock_and_store
from consensus_lab.zookeeper.teaching.own_server.own_lock import cast_parameters, lock_in
from tests.zookeeper.teaching.own_server.learner import exported, write


def test_the_library_supplies_what_is_unwritten_or_broken_in_a_folder_a_file_or_an_export(tmp_path: Path):
    write(tmp_path, "stand_in_line")
    book = write(tmp_path, "takes", "def takes(self, write):\n    return unfinished(\n")
    export = tmp_path / "progress.json"
    export.write_text(exported(book, {}), "utf-8")
    for place in (tmp_path, book.exercise, export):
        own = lock_in([place])
        lock, store = lock_and_store(own.sources)
        assert lock.stand_in_line.__qualname__ == "SturdyLock.stand_in_line"
        assert lock.before is Lock.before
        assert store.takes.__qualname__ == "Store.takes"
        assert len(own.files) == (place != book.exercise)
        whose, broken = own.credits()
        assert whose == "You wrote stand_in_line, and the library supplies before, takes."
        assert "takes cannot run" in broken


def test_a_helper_of_one_exercise_never_replaces_that_of_another(tmp_path: Path):
    for rule in ("before", "stand_in_line"):
        write(
            tmp_path, rule, f"async def {rule}(self):\n    return self.find()\ndef find(self):\n    return {rule!r}\n"
        )
    with pytest.raises(BadInput, match="both define find"):
        lock_and_store(lock_in([tmp_path]).sources)


def test_the_simulator_runs_the_latest_rules(tmp_path: Path):
    write(tmp_path, "before")
    write(tmp_path, "stand_in_line")
    for method, newest in [("", 1), ("def takes(self, write):\n    return write.token == 0\n", 0)]:
        cast = make_cast("zookeeper", cast_parameters(write(tmp_path, "takes", method)))
        script(cast, f"run for 3 s\nexpect c2.recipe_ended = done\nexpect store.newest = {newest}")
