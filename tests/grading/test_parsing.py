"""Several threads can read exercises at the same time."""

import gc
import sys
from concurrent.futures import ThreadPoolExecutor

from consensus_lab.grading.exercise_text import parse
from consensus_lab.grading.lessons import find_lesson


def test_threads_parse_while_the_garbage_collector_lets_others_run():
    text, usual = find_lesson("13").read("solution.py"), sys.getswitchinterval()

    def at_depth(depth: int) -> int:
        return at_depth(depth - 1) if depth else len(parse(text).body)

    threshold = gc.get_threshold()
    gc.set_threshold(700)
    gc.callbacks.append(lambda phase, info: sum(range(5000)))
    sys.setswitchinterval(1e-6)
    try:
        with ThreadPoolExecutor(4) as pool:
            assert set(pool.map(at_depth, [number % 7 for number in range(100)])) == {at_depth(0)}
    finally:
        sys.setswitchinterval(usual)
        gc.callbacks.pop()
        gc.set_threshold(*threshold)
