"""Leaves out the remarks on the network that have nothing to do with the event of a round."""

from dataclasses import replace

from consensus_lab.board.slide import Card, Scene


def with_calm_network(scene: Scene) -> Scene:
    """Beside other news, mention only the cuts that are new or in the way, and only the repairs that are used."""
    if not scene.has_news_of_nodes:
        return replace(scene, idle_cuts=scene.cuts - scene.new_cuts) if scene.new_cuts or scene.repairs else scene
    bright = [arrow for arrow in scene.arrows if not arrow.is_faint]
    # A cut explains why a node sends nothing to another, or why it has waited in vain.
    senders = {arrow.sender for arrow in bright}
    listeners = {card.name for card in scene.cards if _may_have_waited(card)}
    listeners -= {node for link in scene.resets for node in link}  # The broken connection explains their events.
    relevant = {(sender, to) for sender, to in scene.cuts if sender in senders or to in listeners}
    relevant |= {(arrow.sender, arrow.to) for arrow in scene.arrows}
    relevant |= {(to, sender) for sender, to in relevant}  # or a link would seem to be cut in one direction only
    scene = replace(scene, idle_cuts=scene.cuts - scene.new_cuts - relevant)
    is_repair_used = any((arrow.sender, arrow.to) in scene.repairs for arrow in bright)
    return replace(scene, event="") if scene.cuts and not is_repair_used else scene


def _may_have_waited(card: Card) -> bool:
    """Whether a missing message could explain a node's event or its count. It never explains why a node is back."""
    is_back = card.has_event("return")
    return card.status == "up" and not is_back and bool(card.event or card.standing.tally)
