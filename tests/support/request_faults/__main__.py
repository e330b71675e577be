"""Runs the scenarios whose names match patterns: `python -m tests.support.request_faults 'node-.*/Fetch/'`.

The results go to stdout, and the clients' log to stderr. SEEDS names another seed.
"""

import re
import sys
from functools import partial

from tests.support import seeds
from tests.support.request_faults import runs

patterns = sys.argv[1:]
names = [name for name in runs.CLIENTS if any(re.match(each.partition("/")[0], name) for each in patterns)]
scenarios = runs.matrix(names, seeds.chosen(1)[0], sys.stderr)
chosen = [scenario for scenario in runs.LIMITS + scenarios if re.match("|".join(patterns), scenario.name)]
report = partial(print, flush=True)
report(f"{len(chosen)} scenarios")
results = runs.run(chosen, sys.stderr, report)
sys.exit(not results or any(result.failure for result in results))
