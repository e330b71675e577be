"""The docker plugin: containers, networks and volumes, as far as the platform uses them; see schema.json."""
