"""Replacements for Pulumi's downloads, for sites that cannot reach them."""
