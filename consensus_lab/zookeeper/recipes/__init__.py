"""Typical uses of ZooKeeper, each as a short recipe.

A recipe creates its path when it first writes, and continues after a lost connection.
When the session has expired, it raises SessionExpiredError. The locks, the semaphore,
the election, the barriers, the queues, the counter and the parties can share a path
with kazoo's, and most of them with Curator's. The chapter "In practice" has a table of
what is shared, and under which conditions. Begin with `basics`, and then read `locks`.

The same code runs on real servers and in the simulator. The class method `play` is what
each simulated client runs when a class is given as the recipe. The model checker counts
every local variable of a waiting coroutine as part of its state. That is why some
results are used directly and get no name: a variable that outlives its use would make
equal states look different, and the search longer.
"""
