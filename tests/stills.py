"""For authors of stills: ``python -m tests.stills STORY...`` draws them, and ``--events`` lists what they can refer to.

``--missing`` lists the main figures that have no still. ``consensus_lab/site/README.md`` describes a still's file.
"""

import argparse
import re
import sys
import tempfile
from pathlib import Path

from consensus_lab.board.stills import StillPlan, candidates, read_plan, still_file, still_of
from consensus_lab.board.svg.portable import portable_svg
from consensus_lab.board.svg.shapes import NARROW, WIDE
from consensus_lab.board.svg.still import EVENTS_ON_A_PAGE, laid_out, still_svg
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.catalogue import speaking
from consensus_lab.narrator.rounds import duration
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.scenarios.scenario import Performance, load_scenario

PAGES = Path(__file__).parent.parent / "site" / "pages"
HIGHEST = 820
"""Pixels of the wide picture. A higher one does not fit on a page of the book with its caption."""


def without_still() -> dict[str, list[str]]:
    """By page: the stories of the figures that are not folded among the extras, and have no still."""
    files, found = scenario_files(), {}
    for page in sorted(PAGES.glob("*.md")):
        main = re.sub(r"<details.*?</details>", "", page.read_text(encoding="utf-8"), flags=re.DOTALL)
        names = re.findall(r"^<!-- trace: (\S+)", main, flags=re.MULTILINE)
        if lacking := [name for name in names if name in files and not still_file(files[name])]:
            found[page.name] = lacking
    return found


def list_events(run: Performance) -> None:
    """A line for each event with its step and time, and the story's narration between them."""
    file = still_file(run.scenario.path)
    told = sorted(run.captions.items())
    for event in candidates(run, read_plan(file) if file else StillPlan()):
        while told and told[0][0] < event.step:
            print("   >", *told.pop(0)[1])
        time = duration(run.trace[event.step - 1].now if event.step else 0)
        print(f"{event.step:4} {time:>7} {'~' if event.routine else ' '} {event.line}")
    fields = {name for process in run.start.processes.values() for name in (*process.facts(), *process.key_fields)}
    print("~ is shown only on request. Fields:", *sorted(fields))


def png_by_resvg(svg: str) -> bytes:
    import resvg_py  # Most tests that import this module draw nothing.

    return bytes(resvg_py.svg_to_bytes(svg_string=svg, sans_serif_family="DejaVu Sans"))


def draw(run: Performance, folder: Path, dark: bool) -> str:
    """One file with the wide and the narrow picture side by side. Returns a line about it."""
    still = still_of(run)
    if len(still.events) > EVENTS_ON_A_PAGE:
        raise BadInput(f"{run.scenario.name}: {len(still.events)} events fit no page; choose with 'show' and 'first'")
    high, narrow = (laid_out(still, size).height for size in (WIDE, NARROW))
    file = folder / f"{run.scenario.name.replace('/', '.')}.png"
    narrow_left = WIDE.width + 10
    wide_picture, narrow_picture = (portable_svg(still_svg(still, size), dark=dark) for size in (WIDE, NARROW))
    both = (
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{narrow_left + NARROW.width}" height="{max(high, narrow)}">'
        f'{wide_picture}<g transform="translate({narrow_left})">{narrow_picture}</g></svg>'
    )
    file.write_bytes(png_by_resvg(both))
    return f"{file}: {high} px high" + f"; more than {HIGHEST} do not fit on a page" * (high > HIGHEST)


def main() -> int:
    """The exit code is 2 if a still does not agree with its run."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("stories", nargs="*", metavar="STORY")
    parser.add_argument("--events", action="store_true")
    parser.add_argument("--missing", action="store_true")
    parser.add_argument("--dark", action="store_true")
    parser.add_argument("--lang", default="en")
    parser.add_argument("--to", type=Path, default=Path(tempfile.gettempdir()) / "stills", metavar="FOLDER")
    asked, code = parser.parse_args(), 0
    for page, names in without_still().items() if asked.missing else ():
        print(f"{page}:", *names)
    for name in asked.stories:
        try:
            run = load_scenario(name).perform()
            if asked.events:
                print(f"== {name}: {run.scenario.title}")
                list_events(run)
                continue
            asked.to.mkdir(parents=True, exist_ok=True)
            with speaking(asked.lang):
                print(draw(run, asked.to, asked.dark))
        except BadInput as error:
            print(error, file=sys.stderr)
            code = 2
    return code


if __name__ == "__main__":
    sys.exit(main())
