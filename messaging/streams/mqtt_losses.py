"""The ways in which an MQTT broker can lose messages that it has acknowledged to devices."""

SESSION_LOST = "session_lost"
CAUSES = {
    SESSION_LOST: "the MQTT broker no longer had the bridge's session, so its queue was gone",
}
"""What happened, by the name in the bridge's status and metrics."""
