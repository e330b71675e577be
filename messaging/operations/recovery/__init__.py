"""Brings a lost platform back from its continuous backup, and rehearses that."""
