"""Diagnoses a stack: `survey` asks, the pure modules judge, and `diagnosis` joins them."""
