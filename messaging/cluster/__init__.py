"""How a running cluster is observed, judged and restarted one node at a time.

Two brokers are never down at once, and no acknowledged message is lost:

1. ``observe`` asks each node at its own listener, and Docker for its container.
2. ``roll`` decides whether the next node may stop: nodes restarted before are back, and neither a partition
   nor the controllers need this one.
3. If so, ``leadership`` first gives recovered brokers their partitions back. If not, step 1 is repeated while
   the cluster recovers; then the update fails, and the remaining nodes keep running.
4. Pulumi replaces the container and continues with the next node.
5. After the last one, ``availability`` checks that all nodes are back and serve their partitions.

``messaging.components.dynamic.broker_gate`` waits in steps 1 to 3, ``messaging.components.dynamic.gate`` in
step 5.
"""
