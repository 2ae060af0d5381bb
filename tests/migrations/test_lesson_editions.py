"""A lesson whose verdicts can't have changed keeps the edition under which browsers have stored their passes."""

from hashlib import sha256

from consensus_lab.grading.lessons import course
from consensus_lab.migrations.lesson_editions import SAME_AS


def test_every_entry_belongs_to_a_lesson_as_it_is_today():
    """If this fails, the lesson has changed again. Delete its entry, or correct it if no verdict can differ."""
    texts = [lesson.read("exercise.py") + lesson.read("test_exercise.py") for lesson in course()]
    assert set(SAME_AS) <= {sha256(text.encode()).hexdigest()[:12] for text in texts}
