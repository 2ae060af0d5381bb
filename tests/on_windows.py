"""What differs when the quick tests run on Windows: the event loop of servers, and the tests that cannot run there."""

import asyncio
from pathlib import Path

import pytest

from consensus_lab.net.platforms.event_loop import plain_loop

OF_SERVERS = ("tests/net/", "tests/zookeeper/serve/")
OF_LAUNCHERS = "tests/net/on_tcp/"
LEFT_OUT = {
    "it forks, or uses a terminal or another call that only Unix has": """
        check/test_workers.py
        cli/test_keyboard.py
        grading/test_debugger.py
        net/test_disk.py
        zookeeper/serve/ensemble/test_snapshots.py
        zookeeper/serve/test_child.py
        zookeeper/serve/test_data_dir.py
        zookeeper/serve/test_restart_at_once.py
        zookeeper/shell/test_typing.py
        test_a_batch_costs_one_write_and_one_fsync
        test_creating_a_journal_makes_its_directory_entry_durable_too
        test_records_of_a_dead_process_are_synced_before_they_are_used
        test_the_result_for_github_fits_into_an_environment_variable
        test_what_is_read_is_made_durable_first
    """,
    "it expects a path with slashes, or an error in the words of Unix": """
        language/test_typed_commands.py
        test_a_command_fits_the_terminal
        test_a_disk_error_is_reported
        test_a_trace_that_cannot_be_kept_hides_no_story
        test_a_trace_without_its_protocol_says_where_the_file_belongs
        test_a_wrong_value_is_reported_with_its_line_and_the_allowed_values
        test_an_empty_folder_may_have_to_be_declared_new_and_that_counts_once
        test_an_invalid_command_is_reported_in_a_sentence
        test_an_unreadable_file_is_refused_with_the_reason
        test_an_unusable_store_is_reported
        test_fuzz_finds_a_mistake_that_needs_a_first_message_twice
        test_invalid_input_gets_a_sentence_and_exit_code_2
        test_the_stories_beside_it_are_listed
        test_unusable_names_and_files_are_refused_before_the_run
    """,
    "nothing interrupts a rule that sleeps": """
        test_a_rule_that_waited_before_is_not_waited_for_as_long_again
        test_code_that_waits_is_stopped_though_it_uses_no_processor_time
    """,
    "it needs a file name that Windows forbids": "test_a_class_in_a_folder_of_any_name_is_found_again",
    "it needs a finer clock": "test_searches_in_a_row_share_the_seconds_of_one_budget",
}
"""By the reason: files below tests/, and names of single tests."""
REASONS = {name: reason for reason, names in LEFT_OUT.items() for name in names.split()}


def pytest_ignore_collect(collection_path: Path) -> bool | None:
    return collection_path.as_posix().rpartition("/tests/")[2] in REASONS or None


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if reason := REASONS.get(item.originalname):
            item.add_marker(pytest.mark.skip(f"not on Windows: {reason}"))


@pytest.fixture(autouse=True)
def loop_of_servers(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Let `asyncio.run` give the parts of a server their own loop. Clients keep Windows' usual one, as users' do."""
    test = request.node.nodeid
    if test.startswith(OF_SERVERS) and not test.startswith(OF_LAUNCHERS):
        monkeypatch.setattr(asyncio.events, "new_event_loop", plain_loop)
