"""What a teacher is told about the user under whom the submissions ran."""

from consensus_lab.grading.credit.other_user import warning, why_no_other_user


def test_a_system_without_root_gets_no_advice_about_root(monkeypatch):
    monkeypatch.delattr("os.geteuid", raising=False)
    assert warning() == "The submissions ran with your permissions."
    assert why_no_other_user() == "this system cannot run them as another user"


def test_an_ordinary_user_of_unix_is_told_that_root_can_do_better(monkeypatch):
    monkeypatch.setattr("os.geteuid", lambda: 1000, raising=False)
    assert "only root" in warning()
