"""Starts the disk guard."""

from messaging.services import program
from messaging.services.disk_guard.guard import create

if __name__ == "__main__":
    program.main(create)
