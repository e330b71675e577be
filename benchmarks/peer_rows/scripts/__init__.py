"""The plainest scripts that do the jobs of the commands. Each runs by its path, and imports none of ours."""
