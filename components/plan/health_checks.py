"""Builds Docker health checks that test whether a container's process answers.

They start no JVM and use only tools that every image has. They do not test the quorum: a node that cannot be
healthy before its peers run would keep them from starting.
"""

# Length 10, API 18 (ApiVersions, the first that every client sends), version 0, correlation id 1, no client
# id; the answer repeats the correlation id and says error 0.
_REQUEST = r"printf '\0\0\0\x0a\0\x12\0\0\0\0\0\x01\xff\xff'"


def kafka(port: int) -> tuple[str, ...]:
    """Checks that a plaintext listener answers an ApiVersions request."""
    script = (
        f"exec 3<>/dev/tcp/127.0.0.1/{port} && {_REQUEST} >&3 && "
        "[ \"$(head -c 10 <&3 | tail -c 6 | od -An -tx1 | tr -d ' \\n')\" = 000000010000 ]"
    )
    return "CMD", "bash", "-c", script


def http(port: int, path: str, *, reads_all: bool = False, header_file: str = "") -> tuple[str, ...]:
    """Checks with bash that a page answers with status 200.

    ``reads_all`` is for servers that log an error when a client hangs up after the status line. It is not
    the default, because a changed check replaces its container. ``header_file`` has the ``Authorization``
    header, which bash sends without showing it in a process's arguments.
    """
    drain = "cat <&3 >/dev/null && " if reads_all else ""
    login, argument = (r"Authorization: %s\r\n", f' "$(<{header_file})"') if header_file else ("", "")
    request = rf"GET {path} HTTP/1.0\r\nHost: localhost\r\n{login}\r\n"
    script = (
        f"exec 3<>/dev/tcp/127.0.0.1/{port} && printf '{request}'{argument} >&3 && "
        f"read -r line <&3 && {drain}[[ $line == *' 200'* ]]"
    )
    return "CMD", "bash", "-c", script


def http_by_wget(port: int, path: str) -> tuple[str, ...]:
    """Checks with wget that a page answers with status 200, for images without bash."""
    return "CMD-SHELL", f"wget -q -O /dev/null http://127.0.0.1:{port}{path}"


def refuses_wget(port: int, status: int) -> tuple[str, ...]:
    """Checks that a server refuses a stranger. wget would show a login to all users of the host."""
    return "CMD-SHELL", f"wget -S -O /dev/null http://127.0.0.1:{port}/ 2>&1 | grep -q 'HTTP/1.. {status}'"
