"""Finds, downloads or builds the Pulumi CLI."""
