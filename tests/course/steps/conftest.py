from tests.course.steps.own_lesson import lesson  # noqa: F401
from tests.grading.warm import quickest_start, warm_gradings  # noqa: F401


def pytest_configure(config):
    """The search for harm imports the tests of lessons into this process, and they carry this mark."""
    config.addinivalue_line("markers", "points: the points of a lesson's test")
