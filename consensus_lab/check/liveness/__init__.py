"""Liveness: does every fair run reach a goal? The search looks for runs that get stuck or repeat a cycle for ever."""
