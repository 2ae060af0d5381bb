"""The file that the site of 0.12.0 has exported opens whole in today's site."""

import json

import pytest

from tests.project.released.test_formats_of_0_12 import EXPORT

pytestmark = pytest.mark.long


def test_an_exported_answer_with_old_import_lines_keeps_its_text_and_passes(student):
    record = json.loads(EXPORT.read_bytes())["lessons"]["12_locks"]
    student.visit("lesson-locks")
    student.menu("import")
    assert student.upload(EXPORT) == ""
    student.visit("lesson-locks")
    assert student.text == record["files"]["exercise.py"]
    has_passed = "return ConsensusLab.passes.hasPassed(ConsensusLab.storage.read('12_locks').record, 'ExclusiveLock')"
    assert student.browser.execute_script(has_passed)

    student.all(".work-step")[3].click()  # FencedStore needs both of the old import lines.
    assert "3 of 3 points" in student.run()
