"""The messaging platform of this folder."""

from pathlib import Path

from messaging.components.program import deploy

deploy(Path(__file__).resolve().parent)
