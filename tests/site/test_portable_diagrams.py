"""A renderer that is no browser draws a file of `run --svg` as Chromium draws the site's diagram."""

import re
from base64 import b64encode

import pytest

from consensus_lab.board.stills import still_of
from consensus_lab.board.svg.portable import portable_svg
from consensus_lab.board.svg.still import still_svg
from consensus_lab.scenarios.scenario import load_scenario
from tests.stills import png_by_resvg

pytestmark = pytest.mark.long

SHARE_OF_DIFFERENT_INK = """
const [sources, done] = arguments;
async function pixelsOf(source) {
  const image = new Image();
  image.src = source;
  await image.decode();
  const context = new OffscreenCanvas(image.width, image.height).getContext("2d");
  context.fillStyle = "white";
  context.fillRect(0, 0, image.width, image.height);
  context.drawImage(image, 0, 0);
  return context.getImageData(0, 0, image.width, image.height).data;
}
Promise.all(sources.map(pixelsOf)).then(([expected, actual]) => {
  const ink = expected.filter((value) => value < 160).length;
  const different = expected.filter((value, index) => Math.abs(value - actual[index]) > 90).length;
  done(different / ink);
});
"""


def without_text(picture):
    """Each renderer chooses a font of its own."""
    return re.sub("<text .*?</text>", "", picture)


@pytest.mark.parametrize("story", ["three-phase-commit/two-backups", "paxos/value-adopted", "raft/figure-8"])
def test_resvg_draws_the_same_shapes_as_the_browser(chromium, story):
    still = still_of(load_scenario(story).perform())
    on_the_site = without_text(still_svg(still, standalone=True))

    def difference_to(picture):
        sources = [
            f"data:image/svg+xml;base64,{b64encode(on_the_site.encode()).decode()}",
            f"data:image/png;base64,{b64encode(png_by_resvg(without_text(picture))).decode()}",
        ]
        return chromium.execute_async_script(SHARE_OF_DIFFERENT_INK, sources)

    chromium.get("about:blank")
    chromium.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": []})  # An earlier test may have left it dark.
    assert difference_to(portable_svg(still_svg(still))) < 0.03
    assert difference_to(on_the_site) > 0.3
