"""Wrong answers to the value with two copies."""

from consensus_lab.mutants import equivalent_in, mutants_in, names_in
from consensus_lab.mutants.copies import answers

MUTANTS, EQUIVALENT = mutants_in(answers), equivalent_in(answers)
__getattr__ = names_in(answers)
