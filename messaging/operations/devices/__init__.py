"""Adds and revokes devices, and keeps the MQTT broker's users in line with their list."""
