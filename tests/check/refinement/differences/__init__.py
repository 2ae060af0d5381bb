"""The complete list of differences between our ZAB, which follows ZooKeeper, and Zab.tla, which follows the paper.

A difference is an additional move (`moves`) or changes the result of an action of the specification (`alter`), under an
exact condition. If a step of ours is neither in Zab.tla nor here, our ZAB has an error. If no step needs a difference,
this list has an error.
"""

from tests.check.refinement.differences.connections import (
    EachElectsForItself,
    LeadsOnWithoutAQuorum,
    OneEndClosesFirst,
    ResignsAlone,
)
from tests.check.refinement.differences.disks import OwnDiskIsAskedToo, WritingTakesTime
from tests.check.refinement.differences.synchronisation import (
    CutsBeforeNewleader,
    ForgetsAcknowledgements,
    OutstandingIsProposedAnew,
)
from tests.check.refinement.explaining import Difference

DIFFERENCES: tuple[Difference, ...] = (
    EachElectsForItself(),
    OneEndClosesFirst(),
    LeadsOnWithoutAQuorum(),
    ResignsAlone(),
    OwnDiskIsAskedToo(),
    WritingTakesTime(),
    CutsBeforeNewleader(),
    OutstandingIsProposedAnew(),
    ForgetsAcknowledgements(),
)
