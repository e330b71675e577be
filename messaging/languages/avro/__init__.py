"""Avro: schemas, compatibility, encoding and decoding."""
