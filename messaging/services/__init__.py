"""Programs that run in containers of the stack, each as ``python3 -m messaging.services.NAME``."""
