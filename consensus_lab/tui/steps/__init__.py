"""The steps of a lesson on the screen: see a run fail, be the node, and write the rule."""
