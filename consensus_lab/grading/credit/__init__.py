"""What makes marks count for credit.

A submission runs in the process of its tests, so nothing here is a sandbox. These modules close the cheap ways to
cheat, and notice others. The teachers' page says what is guaranteed and what is not.

Begin with `guard`, which watches a submission, and `signed_log`, which protects its results.
"""
