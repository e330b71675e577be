"""Policies for the messaging platform, by topic. They share no code with the program that they check."""

# Under a second name, the policies would register in a second list, which no pack serves.
if __package__ != "messaging.guardrails":
    raise ImportError(f"import messaging.guardrails, not {__package__}")
