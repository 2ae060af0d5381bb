"""The stories, or scripted runs, that the tests of lesson 06 import.

`grading.stories` explains their format.
"""

from consensus_lab.grading.stories import Predictions, lesson_script

ZAB = Predictions("06_zab")
N1_COMES_BACK = lesson_script("06_zab", "n1 comes back")
N1_IS_AHEAD_OF_N4 = lesson_script("06_zab", "n1 is ahead of n4")
