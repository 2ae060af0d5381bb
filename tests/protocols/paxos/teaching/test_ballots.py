"""The table of ballots leaves out old columns, but never one that it frames."""

from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.protocols.paxos.teaching import ballots
from consensus_lab.scenarios.scenario import load_scenario


def test_the_ballot_that_chose_a_second_value_stays_in_the_table(monkeypatch, tmp_path):
    two_values_chosen = scenario_files()["paxos/vote-without-promise"].read_text("utf-8")
    story = tmp_path / "story.txt"
    story.write_text(two_values_chosen + "fire p1 Overdue\n", "utf-8")
    monkeypatch.setattr(ballots, "MOST_BALLOTS", 1)
    table = ballots.table(load_scenario(str(story)).perform().end)
    assert [column.head.text for column in table.columns.values()] == ["1.p2", "2.p1"]
    assert [group.column for group in table.groups] == list(table.columns)
