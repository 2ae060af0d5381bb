"""Reads the English sentence of a round as a listener would, and compares it with the steps of that round.

It shares nothing with the code that writes sentences. Every clause is a claim about each node of its subject: the
node has a part in the round, it has had to do with each value and ballot that the clause names, and for the verbs
below it has taken a step of the right kind. Other verbs are not judged.
"""

import re

from consensus_lab.kernel import Decide, Send
from consensus_lab.kernel.display import message_text
from consensus_lab.sim import Deliver, Fire
from consensus_lab.sim.faults import Crash, Drop, Pause, Recover, Resume

VALUE = re.compile(r"\b(?:red|blue|green|\d+\.[ps]\d+)\b")
STEPS = {
    r"crash(es)?\b": Crash,
    r"restarts? (with|in)": Recover,
    r"pauses?\b": Pause,
    r"wakes? up": Resume,
    r"ha(s|ve) waited|times? out": Fire,
}
"""Verbs for a step of the subject."""
MESSAGES = {
    r"votes? yes": "Yes",
    r"votes? no\b": "No",
    r"acknowledges? the decision": "Ack",
    r"acknowledges? PreCommit": "PreAck",
    r"promises? ballot (\S+)": r"Promise \1",
    r"reports? (\w+) from ballot (\S+)": r"Promise .*\2 \1",
    r"confirms? the vote in slot (\d+)": r"Accepted .* \1",
    r"tells? .* chosen up to slot (\d+)": r"Commit .* \1",
    r"asks? .* to promise ballot ([\w.]+)": r"Prepare \1",
    r"confirms? \S+ log up to index (\d+)": r"AppendEntriesReply term [0-9]+, yes, index \1",
}
"""Verbs for a message of the subject that has arrived."""
EFFECTS = {
    r"commits?$": "decides Commit",
    r"aborts?$": "decides Abort",
    r"votes? for (\w+) in ballot (\S+)": r"Accept(ed)? \2 \1",
    r"votes? for \S+ in slot (\d+)": r"Accepted .* \1",
    r"proposes? (red|blue|green)$": r"Accept .* \1",
    r"begins ballot (\S+)": r"Prepare \1",
    r"votes? for \S+ in term (\d+)": r"RequestVoteReply \1 yes",
    r"would vote for \S+ in term (\d+)": r"PreVoteReply [0-9]+ yes \1",
    r"ha(?:s|ve) already voted for": r"RequestVoteReply [0-9]+ no",
}
"""Verbs for what the subject has sent or decided."""
LEFT_OUT = re.compile(r"(?:The run has left|Without a repair, this part of) the story.* will not happen: ")
"""The end of a caption may name events that don't happen, which `what_if.two_properties` judges."""


def untruths(deck, at, sentence=None):
    """What is wrong with the sentence of a round, or with this one in its place. A story's own are not judged."""
    one = deck.rounds[at]
    if sentence is None and (at == 0 or one.sentence or one.opener == "idle"):
        return []
    text = deck.sentence(at) if sentence is None else sentence
    about_this_round = LEFT_OUT.split(text)[0].strip()
    return [f"{fault}: {text}" for fault in Listener(deck, at).objections(about_this_round)]


class Listener:
    def __init__(self, deck, at):
        self.before, self.after = deck.world(at - 1), deck.world(at)
        self.steps = [deck.steps[number] for number in deck.rounds[at].numbers]
        self.choices = [step.choice for step in self.steps]
        self.arrived = [each for each in self.choices if isinstance(each, Deliver)]
        self.node = rf"\b(?:{'|'.join(map(re.escape, self.after.cast.addresses))})\b"
        self.nodes = rf"{self.node}(?:(?:, {self.node})* and {self.node})?"

    def named(self, text):
        return re.findall(self.node, text or "")

    def objections(self, text):
        if re.search(r"(?<![Tt]he )(?<!\.)\bcoordinator\b|[{}]|, and (it|they) ", text):
            yield "it cannot be read aloud"
        yield from self.of_crashes(text)
        for sentence in re.split(r"[.;](?: |$)", re.sub(rf"\b[Tt]he ({self.node})( node)?", r"\1", text)):
            if " never reach" in sentence or sentence.startswith("Not every "):
                yield from self.of_loss(sentence)
            elif lost := re.fullmatch(r"(\d+) messages are lost", sentence):
                if int(lost[1]) > sum(isinstance(each, Drop) for each in self.choices):
                    yield "fewer messages are lost"
            else:
                yield from self.of_clauses(sentence)

    def of_clauses(self, sentence):
        subject = []
        for clause in re.split(r", (?:and|but|so) ", sentence):
            if begins := re.match(rf"(?:Now )?({self.nodes}) (.*)", clause):
                subject, clause = self.named(begins[1]), begins[2]
            for node in subject:
                if not (self.has_done(node, clause) and self.has_reached(node, clause, subject)):
                    yield f"{clause!r} is not true of {node}"

    def has_applied(self, node, slot, is_skipped):
        """A slot is skipped only if an earlier one has the same command, or a snapshot has replaced that one."""
        old, new = self.before.processes[node], self.after.processes[node]
        earlier = (new.decisions.get(each) for each in range(1, slot))
        is_repeated = not is_skipped or any(each in (None, new.decisions[slot]) for each in earlier)
        return is_repeated and old.applied < slot <= new.applied

    def has_done(self, node, clause):
        own = [step for step in self.steps if step.choice.actor == node]
        said = [message_text(each.message) for each in self.arrived if each.sender == node]
        done = [message_text(each) for step in own for each in self.actions(step)]
        if clause in ("commits", "commit") and self.after.cast.protocol == "transactions":  # there the store does it
            return "Commit" in said and not self.after.machines["store"].unwritten
        for table, texts in ((MESSAGES, said), (EFFECTS, done + said)):
            for verb, wanted in table.items():
                found = re.match(verb, clause)
                if found and not any(re.match(found.expand(wanted) + r"\b", text) for text in texts):
                    return False
        for verb, kind in STEPS.items():
            if re.match(verb, clause) and not any(isinstance(step.choice, kind) for step in own):
                return False
        if re.match("(is|are) still writing", clause) and not self.after.machines[node].unwritten:
            return False
        if re.match("loses? what was not yet on disk", clause) and node not in self.losers():
            return False
        if (is_true := self.has_advanced(node, clause)) is not None:
            return is_true
        takes_part = own or any(node in self.named(str(each)) for each in self.choices)
        return bool(takes_part) and all(value in self.known_to(node, own) for value in VALUE.findall(clause))

    def writes_in_vain(self, writer, store):
        """Whether the writer sends a write in this round, and the store is down each time that it does."""
        worlds_at_writes = [
            step.world
            for step in self.steps
            for effect in step.asked
            if step.choice.actor == writer
            and isinstance(effect, Send)
            and (type(effect.message).__name__, effect.to) == ("Write", store)
        ]
        heard = [type(each.message).__name__ for each in self.arrived if (each.sender, each.to) == (store, writer)]
        is_answered = "Written" in heard  # the news that the connection has broken is no answer
        is_store_up = any(world.machines[store].up for world in worlds_at_writes)
        return bool(worlds_at_writes) and not is_store_up and not is_answered

    def has_advanced(self, node, clause):
        """For the verbs that speak of a node's state after the round. None for any other."""
        old, new = (world.processes.get(node) for world in (self.before, self.after))
        if clause in ("is down", "are down"):
            return not self.after.machines[node].up
        if unanswered := re.fullmatch(rf"the write of ({self.node}) gets no answer", clause):
            return self.writes_in_vain(unanswered[1], node)
        if applies := re.match(r"(appl(?:y|ies)|skips?) .*?slot (\d+)", clause):
            return self.has_applied(node, int(applies[2]), is_skipped=applies[1].startswith("skip"))
        if commits := re.match(r"(?:commits? the log up to|learns? that) index (\d+)", clause):
            return old.commit_index < int(commits[1]) == new.commit_index
        if leads := re.match(r"(?:is|are) the leaders? of term (\d+)", clause):
            return new.leads and new.current_term == int(leads[1])
        return None

    def actions(self, step):
        """A decision that still waits for the disk is none."""
        yield from (each.message for each in step.asked if isinstance(each, Send))
        free = (each for each in (*step.asked, *step.freed) if each not in step.held)
        yield from (f"decides {message_text(each.value)}" for each in free if isinstance(each, Decide))

    def known_to(self, node, own):
        """A node that has only been heard in this round stands for nothing but its messages."""
        things = [each.message for each in self.arrived if each.sender == node]
        things += [(step.choice, step.asked, step.freed, step.world.processes.get(node)) for step in own]
        things += self.before.machines[node].unwritten if own else ()
        return re.sub(r"number=(\d+), proposer='(\w+)'", r"\1.\2", repr(things))

    def has_reached(self, node, clause, subject):
        links = {(each.sender, each.to) for each in self.arrived}
        if heard := re.match(rf"(?:hears?|counts?|gets?|receives?) (?!no).*?(?:from|of) ({self.nodes})(?!')", clause):
            return all((other, node) in links for other in self.named(heard[1]))
        verbs = r"(?:asks?|tells?|answers?|redirects?|sends?|(?:sends?|reports?|proposes?) .*? to)"
        if told := re.match(rf"{verbs} ({self.nodes}|each other)", clause):
            sends = (each for step in self.steps if step.choice.actor == node for each in step.asked)
            links |= {(node, each.to) for each in sends if isinstance(each, Send)}
            return all((node, other) in links for other in self.named(told[1]) or set(subject) - {node})
        return True

    def of_loss(self, sentence):
        """Without a sender, the sentence says that no such message has arrived at all."""
        found = re.fullmatch(
            rf"(The |Not every )?(\w+).*?(?: from ({self.nodes}))?(?: never)? reach(?:es)? (.*)", sentence
        )
        for to in self.named(found[4]):
            for sender in self.named(found[3]) or [None]:
                fates = {
                    type(each)
                    for each in self.choices
                    if isinstance(each, Deliver | Drop)
                    and (type(each.message).__name__, each.to) == (found[2], to)
                    and sender in (None, each.sender)
                }
                if Drop not in fates or (Deliver in fates and found[1] != "Not every "):
                    yield f"it is not true that {found[2]} from {sender or 'anybody'} never reaches {to}"

    def losers(self):
        crashes = (each for each in self.choices if isinstance(each, Crash))
        had = self.before.machines
        return [
            each.node
            for each in crashes
            if len(had[each.node].disk.records) + len(had[each.node].unwritten) > len(self.after.journal(each.node))
        ]

    def of_crashes(self, text):
        if self.losers() and "not yet on disk" not in text:
            yield "it does not say that a write is lost"
