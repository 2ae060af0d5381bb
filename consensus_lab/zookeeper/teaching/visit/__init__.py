"""`zk show --guided`, or "Run my ZooKeeper": a guided visit to real servers that run a learner's rules.

`script` and `tree_script` run the experiments on `servers` and say what has happened. `screen` shows each sentence
below a picture from `playback`, and opens and ends with the picture of `parts_page`. `app` opens the screens.

`zk show --lock`, or "Run my lock", uses the same servers and screen. Its experiments are in `lock_script`, and act on
the processes of `lock_contest`.

`zk show --whole`, or "Run my whole ZooKeeper", ends the course. `whole_script` chains experiments of both visits, and
`whole_screen` shows them and then `whole_page`.
"""
