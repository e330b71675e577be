"""An HTTP server for a block of a test, which leaves no thread behind."""

import socket
import threading
from contextlib import contextmanager, suppress
from http.server import ThreadingHTTPServer


class _Server(ThreadingHTTPServer):
    def __init__(self, *arguments):
        self.connections = set()
        super().__init__(*arguments)

    def process_request(self, request, client_address):
        self.connections.add(request)
        super().process_request(request, client_address)

    def shutdown_request(self, request):
        self.connections.discard(request)
        super().shutdown_request(request)


@contextmanager
def serving(handler, host="127.0.0.1", tls=None):
    """Yields the port of a server with this class of handlers, and with TLS if there is a context for it."""
    with _Server((host, 0), handler) as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()
            # A client may keep its connection open, and that connection's thread would wait for a request.
            for connection in [*server.connections]:
                with suppress(OSError):
                    socket.socket.shutdown(connection, socket.SHUT_RD)
