"""Common parts of the plugins: Pulumi's protocol for resource providers, and tables of properties."""
