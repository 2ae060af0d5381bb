import pytest

from tests.grading.warm import quickest_start, warm_gradings  # noqa: F401


@pytest.fixture(autouse=True)
def elsewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
