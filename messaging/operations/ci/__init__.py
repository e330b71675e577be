"""What a CI system runs: the check of a pull request, and the check for drift."""
