"""Writes the modules of `messaging generate`: a handle for each stream, and the types of its messages.

One reader for each schema language builds a `model`, `module` names its types, and one printer for each
programming language writes them. The types describe what the clients' codecs give and take.
"""
