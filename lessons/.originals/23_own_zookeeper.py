"""Lesson 23_own_zookeeper: run your log from project 21 and your lock from lesson 12 on
real ZooKeeper servers.

You have already written nearly all of the code that runs here. The grader loads it from
../21_log/exercise.py and ../12_locks/exercise.py.
"""


def my_lock(locks):
    """Return the lock class that your clients use.

    `locks` is your exercise.py from lesson 12, loaded as a module.
    """
    raise NotImplementedError(
        "Which of your classes waits for its turn, "
        "and which one outlives a lost answer?"
    )
