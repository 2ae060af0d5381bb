"""A student who has only the sheet and the chapter's rule. Each function answers one case of the kind of its name.

These solvers share no code with the kinds, and run no protocol.
"""

import re
from itertools import combinations, permutations


def numbers_in(text):
    return [int(number) for number in re.findall(r"\d+", str(text))]


def ballot_in(text):
    return re.search(r"\d\.p\d", text)[0]


def value_of_highest(votes, otherwise):
    """A vote is a text such as "red (1.p2)", or a dash."""
    cast_votes = [vote for vote in votes if vote != "—"]
    return max(cast_votes, key=ballot_in).split()[0] if cast_votes else otherwise


def three_outcomes(text, cells):
    right = set()
    for seat, cell in cells.items():
        timeout, *delays = numbers_in(cell)
        if seat != "A3" and "request lost" not in cell:
            right.add(f"{seat} is booked")
        if "lost" in cell or sum(delays) > timeout:
            right.add(f"the call for {seat} ends as “unknown”")
    return right


class Store:
    """The locks of the two transactions, such as ("read", "ann")."""

    def __init__(self, level):
        self.level = level
        self.accounts = {"ann", "bob"}
        self.locks = {"t1": set(), "t2": set()}

    def try_to_run(self, client, verb, account):
        others = self.locks["t2" if client == "t1" else "t1"]
        if verb == "Write":
            if others & {("write", account), ("read", account), ("read", "all")}:
                return False
            self.locks[client].add(("write", account))
            self.accounts.add(account)
            return True
        wanted = {account} if verb == "Read" else set(self.accounts)
        if self.level != "read uncommitted" and any(("write", each) in others for each in wanted):
            return False
        if self.level == "serializable" and verb == "ReadAll":
            wanted.add("all")
        if self.level in ("repeatable read", "serializable"):
            self.locks[client] |= {("read", each) for each in wanted}
        return True


def who_waits(text, cells):
    store = Store(cells.pop("Level"))
    waiting_statements = []
    right = set()
    for number, cell in cells.items():
        client, verb, account = re.fullmatch(r"(t\d): (\w+) (\w*)", cell).groups()
        if verb == "Commit":
            store.locks[client].clear()
            while waiting_statements:
                assert store.try_to_run(*waiting_statements.pop())
        elif not store.try_to_run(client, verb, account):
            waiting_statements.append((client, verb, account))
            right.add(f"step {number}")
    return right or {"none of them"}


def decide_alone(text, cells):
    return {node for node, cell in cells.items() if cell != "VoteRequest → timeout"}


def after_the_timeout(text, cells):
    return {node for node, cell in cells.items() if "PreCommit → timeout" not in cell}


def ask_the_peers(text, cells):
    unheard = (cells.pop("Node that is down"), cells.pop("Node that asks"))
    heard = " ".join(cell for node, cell in cells.items() if node not in unheard)
    if "Commit" in heard:
        return {"it commits"}
    return {"it aborts" if re.search("Abort|No|not voted", heard) else "it must keep waiting"}


def why_no_commit(text, cells):
    voters = set()
    for number, cell in cells.items():
        node = cell.split()[0]
        if "votes" in cell:
            voters.add(node)
        elif node not in voters and len(voters) < 3:
            return {f"step {number}"}
    return set()


def may_propose(text, cells):
    own_value = cells.pop("p4 wants")
    del cells[cells.pop("Node that is down")]
    return {value_of_highest(three, own_value) for three in combinations(cells.values(), 3)}


def first_broken_step(steps):
    """Return the first pair of a number and an event that breaks a rule of Paxos, or None."""
    promised = {}
    reports = {}
    for number, event in steps:
        node, ballot = event[:2], ballot_in(event)
        if "proposes" in event:
            value = re.search(r"proposes (\w+)", event)[1]
            if value_of_highest([reports[each, ballot] for each in re.findall(r"a\d", event)], value) != value:
                return number, event
        elif ballot < promised.get(node, ""):
            return number, event
        promised[node] = ballot
        reports.setdefault((node, ballot), event.partition("reports ")[2] or "—")
    return None


def broken_rule(text, cells):
    broken = first_broken_step(cells.items())
    return {f"step {broken[0]}"} if broken else set()


def play_paxos(text, steps):
    """Return each acceptor's latest vote, the chosen values, and whether a Prepare was refused."""
    wishes = dict(re.findall(r"(p\d) wants (\w+)", text))
    ballots = {ballot[2:]: ballot for ballot in re.findall(r"\d\.p\d", text.partition("Replies")[0])}
    votes = dict.fromkeys(("a1", "a2", "a3"), "—")
    promised, proposals, chosen, is_refused = {}, {}, set(), False
    for step in steps:
        node = step[:2]
        if "restarts" in step:
            if "forgets its vote" in text:
                votes[node] = "—"
            else:
                promised[node] = ballot_in(votes[node]) if votes[node] != "—" else ""
            continue
        willing = [each for each in re.findall(r"a\d", step) if promised.get(each, "") <= ballots[node]]
        if "Prepare" in step:
            is_refused |= len(willing) < 2
            if len(willing) == 2:
                proposals[node] = value_of_highest([votes[each] for each in willing], wishes[node])
        elif node in proposals:
            votes |= dict.fromkeys(willing, f"{proposals[node]} ({ballots[node]})")
            chosen |= {proposals[node]} if len(willing) == 2 else set()
        else:
            is_refused = True
            continue
        promised |= dict.fromkeys(willing, ballots[node])
    return votes, chosen, is_refused


def order_the_phases(text, cells):
    right = set()
    for order in permutations(cells):
        votes, _, is_refused = play_paxos(text, [cells[letter] for letter in order])
        if not is_refused and ", ".join(map(" ".join, votes.items())) + "." in text:
            right.add("".join(order))
    return right


def break_the_rule(text, cells):
    right = set()
    for order in permutations(cells, 5):
        steps = [cells[letter] for letter in order]
        roles = [step[:12] if "reaches" in step else "restart" for step in steps]
        if len(set(roles)) == 5 and "restart" in roles[1:-1] and len(play_paxos(text, steps)[1]) == 2:
            right.add("".join(order))
    return right


def who_can_win(text, cells):
    logs = {node: numbers_in(cell) for node, cell in cells.items() if "down" not in cell}
    ends = {node: (log[-1], len(log)) for node, log in logs.items()}
    return {node for node, end in ends.items() if end >= sorted(ends.values())[2]}


def what_is_committed(text, cells):
    leader, _, _, term = cells.pop("Leader").split()
    logs = [numbers_in(cell) for cell in cells.values()]
    own_log = numbers_in(cells[leader])
    commit_index = 0
    for index, entry_term in enumerate(own_log, 1):
        if entry_term == int(term) and sum(log[:index] == own_log[:index] for log in logs) >= 3:
            commit_index = index
    return {str(commit_index)}


def order_the_election(text, cells):
    ends = {node: (log[-1], len(log)) for node, log in re.findall(r"(s\d) \[([\d ]+)\]", text)}
    first_timer = re.search(r"s\d's election timer", text)[0]
    right = set()
    for order in permutations(cells):
        states = dict.fromkeys(ends, (numbers_in(text)[0], ""))  # each server's term and vote
        requests = {}
        for step in [first_timer, *(cells[letter] for letter in order)]:
            candidate, *voters = re.findall(r"s\d", step)
            if not voters:
                requests[candidate] = states[candidate][0] + 1
                states[candidate] = (requests[candidate], candidate)
                continue
            if candidate not in requests:
                break
            term, vote = max(states[voters[0]], (requests[candidate], ""))
            if term == requests[candidate] and not vote and ends[candidate] >= ends[voters[0]]:
                vote = candidate
            states[voters[0]] = (term, vote)
            states[candidate] = max(states[candidate], (term, ""))
        else:
            votes = {
                node: f"with a vote for {vote}" if vote else "without a vote" for node, (_, vote) in states.items()
            }
            if all(f"{node} in term {term} {votes[node]}" in text for node, (term, _) in states.items()):
                right.add("".join(order))
    return right


def possible_logs(text, cells):
    lengths = sorted(numbers_in(cell)[1] for cell in cells.values() if "down" not in cell)
    return {f"1.{length}" for length in lengths[2:]}


def order_the_epochs(text, cells):
    listed_logs = [(node, log.split()) for node, log in re.findall(r"(n\d) \[([\d. ]+)\]", text)]
    right = set()
    for order in permutations(cells):
        logs = dict(listed_logs[:3])
        epochs = dict.fromkeys(logs, 1)
        for epoch, letter in enumerate(order, 2):
            votes = [(epochs[node], logs[node][-1], node) for node in re.findall(r"n\d", cells[letter])]
            follower, leader = (node for *_, node in sorted(votes))
            logs[follower] = logs[leader]
            logs[leader] = [*logs[leader], f"{epoch}.1"]
            epochs |= {follower: epoch, leader: epoch}
        if logs == dict(listed_logs[3:]):
            right.add("".join(order))
    return right


def why_not_linearizable(text, cells):
    def explains(order):
        value = "nothing"
        for call in order:
            if "write" in call:
                value = re.search(r"\((\w+)\)", call)[1]
            elif not call.endswith(value):
                return False
        return not any(numbers_in(later)[2] < numbers_in(call)[1] for call, later in combinations(order, 2))

    right = set()
    for number, read in cells.items():
        if "read" in read and any(map(explains, permutations(call for call in cells.values() if call != read))):
            right.add(f"call {number}")
    return right


def lock_line(text, cells):
    line = [cell.split(", ") for cell in cells.values() if "crashes" not in cell]
    roles = [role for _, role in line]
    readers_ahead = roles.index("writer") if "writer" in roles else len(roles)
    return {client for client, _ in line[: max(readers_ahead, 1)]}


def lost_connection(text, cells):
    paths = cells.pop("Order of the creates").split(", ")
    events = " ".join(cells.values())
    durable_events = events.rpartition("forces")[0] if "Power" in events else events
    existing = paths[: durable_events.count("appends")]
    unanswered = paths[events.count("next reply") :]
    failures = {f"creating {path} failed with ConnectionLoss" for path in unanswered}
    return {f"{path} exists" for path in existing} | failures


power_failure = lost_connection


def read_in_a_partition(text, rows):
    values = {}
    is_partitioned = False
    latest = None
    for event in rows.values():
        if "partition" in event:
            is_partitioned = not is_partitioned
            values = {"left": latest, "right": latest}
        elif write := re.search(r"asks (\w+) to write (\w+)", event):
            latest = write[2]
            values[write[1]] = latest
        elif read := re.search(r"reads from (\w+)", event):
            if not is_partitioned:
                return {latest}
            return {"an error" if "CP" in rows["The copies prefer"] else values[read[1]]}
    return set()


def which_write_survives(text, rows):
    in_partition = " ".join(rows.values()).partition("separates")[2]
    left, right = (re.findall(rf"{copy} to write (\w+)", in_partition) for copy in ("left", "right"))
    return {left[-1] if len(left) > len(right) else right[-1]}


def start_one_by_one(text, rows):
    _, leader = max((numbers_in(rows[step])[-1], rows[step][:2]) for step in (1, 2, 3))
    return {leader}


def after_the_startup(text, rows):
    existing = set()
    client_crash, server_crash, startup, now = (numbers_in(rows[step])[2] for step in (4, 5, 6, 7))
    for create in (rows[1], rows[2], rows[3]):
        has_expired_before = create[:2] in rows[4] and server_crash - client_crash > 10
        has_expired = has_expired_before or now - startup > 10
        if "PERSISTENT" in create or not has_expired:
            existing.add(re.search(r"/\w", create)[0])
    return existing
