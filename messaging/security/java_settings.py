"""Translates librdkafka's client settings to Java's."""

from collections.abc import Mapping

_PEM_NAMES = {
    "ssl.ca.pem": "ssl.truststore.certificates",
    "ssl.certificate.pem": "ssl.keystore.certificate.chain",
    "ssl.key.pem": "ssl.keystore.key",
}
_NAMES = _PEM_NAMES | {"socket.timeout.ms": "request.timeout.ms"}
_LOGIN_MODULES = {"PLAIN": "plain.PlainLoginModule"}
"""Java's login modules by mechanism; all other mechanisms use SCRAM's."""


def java(settings: Mapping[str, str | int | bool]) -> dict[str, str]:
    """Return the same settings for Java's clients."""
    properties = {
        _NAMES.get(name, name): str(value).lower() if isinstance(value, bool) else str(value)
        for name, value in settings.items()
    }
    stores = [name.split(".")[1] for name in _PEM_NAMES.values() if name in properties]
    properties |= {f"ssl.{store}.type": "PEM" for store in stores}
    if "sasl.username" in properties:
        account = {name: escaped(properties.pop(f"sasl.{name}"), '"') for name in ("username", "password")}
        module = _LOGIN_MODULES.get(properties["sasl.mechanism"], "scram.ScramLoginModule")
        options = " ".join(f'{name}="{value}"' for name, value in account.items())
        properties["sasl.jaas.config"] = f"org.apache.kafka.common.security.{module} required {options};"
    return properties


def escaped(text: str, quote: str = "") -> str:
    """Escape text for a Java properties file, or for a string within ``quote``."""
    text = text.replace("\\", "\\\\").replace("\n", "\\n")
    return text.replace(quote, f"\\{quote}") if quote else text
