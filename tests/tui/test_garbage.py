"""A live board collects its young garbage regularly, and the old garbage only when that piles up."""

from unittest.mock import Mock, call

from consensus_lab.tui.board import garbage


def test_a_full_collection_waits_until_the_objects_have_tripled(monkeypatch) -> None:
    gc = Mock(get_threshold=lambda: (700, 10, 10))
    block_counts = [1000, 2900, 3100, 1200, 3500]  # the fourth is what the full collection leaves
    monkeypatch.setattr(garbage, "gc", gc)
    monkeypatch.setattr(garbage, "sys", Mock(getallocatedblocks=Mock(side_effect=block_counts)))
    collector = garbage.Collector()
    collector.take_over()
    for _ in range(3):
        collector.collect()
    young = call(generation=1)
    assert gc.collect.mock_calls == [young, young, call(), young]
