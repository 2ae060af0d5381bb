"""A plain `make test` leaves the costly repeats out, and CI runs them."""

from tests.conftest import REPO
from tests.costly import left_to_ci, lines_for

SECONDS = {"a::cheap[1]": 0.01, "a::cheap[2]": 0.01, "a::many[1]": 2, "a::many[2]": 1, "a::slow": 1, "b::only": 1}


def test_each_costly_test_keeps_its_cheapest_case_and_each_file_a_test():
    assert left_to_ci(SECONDS, lines_for(SECONDS)) == {"a::many[1]", "a::slow"}


def test_an_outdated_line_leaves_nothing_out():
    assert left_to_ci(SECONDS, ["a::many[3]", "a::cheap", "c::gone"]) == set()


def test_ci_and_the_simulated_macos_run_all_quick_tests():
    assert "timed make test ARGS=--costly=all\n" in (REPO / ".ci" / "run").read_text("utf-8")
    assert (REPO / "Makefile").read_text("utf-8").count("--costly=few") == 1
