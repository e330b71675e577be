"""Lets each request of a client fail, hang or be throttled in turn, and judges what the client does."""
