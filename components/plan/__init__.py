"""Plans what each container will be, as plain values. Nothing here creates a resource."""
