"""Keeps a refactored program from deleting what it still declares.

Pulumi knows a resource by its URN, and Kafka knows an object by its content. After a move, Pulumi would
create the object under the new URN, and then delete the same object under the old one. So each resource that
has moved gets an alias to its former URN, in the stack transform of ``messaging.components.judges``.

``inventory`` reads the state, ``platforms`` recognizes a renamed platform in it, ``matching`` finds each
resource's former URN, also among its ``aliases``, and ``shrinking`` compares a topic with its former size.
These are pure; ``tracker`` applies their decisions to a running program, with the help of ``spare_names``.
"""
