"""The backup service: saves a cluster to a store in rounds, and serves its status."""
