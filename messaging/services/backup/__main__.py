"""Runs the backup service."""

from messaging.services import program
from messaging.services.backup.service import create

if __name__ == "__main__":
    program.main(create)
