"""Adjusts how Pulumi runs the program. Nothing here is a component."""
