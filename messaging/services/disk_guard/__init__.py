"""The disk guard: holds producers back while a broker's disk is nearly full.

It is a service of its own, because setting quotas needs the right to change the cluster's settings. It may
not read or write any topic, and publishes no port.
"""
