"""Restores a stack after containers, volumes or hosts were stopped or lost."""
