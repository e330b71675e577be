"""Seeds of generated tests: their own fixed ones, unless SEEDS names others, as `make soak` does."""

import os


def chosen(*fixed: int) -> list[int]:
    return [int(seed) for seed in os.environ.get("SEEDS", "").replace(",", " ").split()] or list(fixed)
