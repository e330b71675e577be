"""The ``pulumi`` command of the virtual environment: sets defaults, runs the guards, and becomes the CLI."""
