"""The ways in which an MQTT broker can lose messages that it has acknowledged to devices."""

REPORTS = "$messaging/losses"
"""Below this topic, the stack's Mosquitto retains the time of the last loss of each cause."""
SESSION_LOST = "session_lost"
CAUSES = {
    SESSION_LOST: "the MQTT broker no longer had the bridge's session, so its queue was gone",
}
"""What happened, by the name in the bridge's status and metrics."""
