"""Changes to topics and consumer groups that commands, backups and replays have in common."""
