"""Certificates, users and logins, for the platform's own programs and for clients."""
