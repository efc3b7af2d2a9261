"""The TLS settings for the server under test. Without PEER_CERTIFICATE in the environment, the server uses plain text."""
import os
import socket
import ssl

certificate, authority = os.environ.get("PEER_CERTIFICATE"), os.environ.get("PEER_AUTHORITY")
tls = dict(use_ssl=True, certfile=certificate, keyfile=certificate, ca=authority) if certificate else {}


def open_socket(address):
    host, port = address.split(":")
    plain = socket.create_connection((host, port))
    if not certificate:
        return plain
    context = ssl.create_default_context(cafile=authority)
    context.load_cert_chain(certificate)
    return context.wrap_socket(plain, server_hostname=host)
