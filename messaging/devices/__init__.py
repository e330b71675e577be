"""The devices that may connect to the stack's MQTT broker."""
