"""The screen of `zk follow` at 80x24, on a request that real servers have recorded."""

import json
import shutil
from contextlib import asynccontextmanager
from threading import Event

import pytest

from consensus_lab.language.catalogue import speaking
from consensus_lab.tui.request import sheets
from consensus_lab.tui.request.app import FollowApp
from consensus_lab.tui.request.screen import RequestScreen
from consensus_lab.zookeeper.teaching.requests.journeys import EXAMPLE, RecordedRequests, example
from tests.tui.screens import on_screen, screen_text

pytestmark = pytest.mark.long


@asynccontextmanager
async def following(folder):
    app = FollowApp(RecordedRequests(folder).open())
    async with app.run_test(size=(80, 24)) as pilot:

        async def press(*keys):
            await pilot.press(*keys)
            await pilot.pause()
            return " ".join(screen_text(app).split())

        yield app, press


@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("as_table", [False, True])
def test_each_step_shows_the_whole_picture_its_words_and_where_the_write_is_durable(language, as_table):
    with speaking(language):
        request = example()
        for at in range(len(request.steps)):
            sheet = sheets.one_step(request, at, "keys", 80, 24, as_table=as_table)
            shown = "".join(sheet.window(80, 24, 0).plain().split())
            if as_table:
                labels = ["".join(column.head.text for column in request.picture(at).body.columns.values())]
            else:
                stations = request.diagram(at).body.stations.values()
                labels = [occupant.chip.text for station in stations for occupant in station.occupants]
            for words in (*labels, *request.told(at), *request.summary()):
                assert "".join(words.split()) in shown


@on_screen
async def test_keys_lead_from_the_list_to_a_step_its_source_and_its_record_and_back():
    async with following(EXAMPLE) as (app, press):
        assert "create /pizza OK 1.41 = 0x100000029" in await press("w")
        assert "SendAck" in await press("enter")
        first = await press("t")
        assert "2f 70 69 7a 7a 61" in first
        assert "Durable on: server 3 (step 11), server 2 (step 12), server 1 (step 18)." in first
        assert "Committed in step 15 by Primary.may_commit: lesson 06, the library's code." in first
        assert "Step 26/26" in await press("end", "right")
        assert "protocols/zab/leader.py, line" in await press("s")
        assert "server3/data/version-2/log.100000001" in (await press("d")).replace(" ", "")
        assert await press("escape", "home") == first
        await press("escape", "escape")
    assert app.return_code == 0


@on_screen
async def test_it_stays_at_its_step_while_the_recording_grows_and_shows_a_users_text_as_text(tmp_path):
    shutil.copytree(EXAMPLE, tmp_path, dirs_exist_ok=True)
    file = tmp_path / "server1" / "requests.jsonl"
    whole = file.read_text().replace('"/pizza"', json.dumps("/[red]\x1b[2J"))
    file.write_text("".join(line for line in whole.splitlines(keepends=True) if '"kind":"fsync"' not in line))
    async with following(tmp_path) as (app, press):
        assert "Step 25/25" in await press("enter", "end")
        await app.workers.wait_for_complete()
        file.write_text(whole)
        await app.requests._read_new_requests()
        shown = await press()
        assert "Step 26/26" in shown
        assert r"create /[red]\x1b[2J" in shown


@on_screen
async def test_a_list_that_was_read_earlier_is_not_shown_until_it_is_read_again():
    may_read = Event()
    requests = RecordedRequests(EXAMPLE).open()
    requests.read = lambda: not may_read.wait()
    async with following(EXAMPLE) as (app, press):
        screen = RequestScreen(requests, is_outdated=True)
        await app.push_screen(screen)
        try:
            shown = await press("enter")
        finally:
            may_read.set()
        assert "Reading the latest requests" in shown
        assert "/pizza" not in shown
        await app.workers.wait_for_complete()
        assert "create /pizza OK" in await press()
