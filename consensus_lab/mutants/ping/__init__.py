"""Wrong answers to ping."""

from consensus_lab.mutants import equivalent_in, mutants_in, names_in
from consensus_lab.mutants.ping import answers

MUTANTS, EQUIVALENT = mutants_in(answers), equivalent_in(answers)
__getattr__ = names_in(answers)
