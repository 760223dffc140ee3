"""crowd.py PORT, of TLS on the loopback: silent connections of one address end no handshake of another."""
import select
import socket
import sys
import time

SHAKE_S, PLACES = 5, 128
to, began = ("127.0.0.1", int(sys.argv[1])), time.monotonic()
other = socket.create_connection(to, source_address=("127.0.0.2", 0))
crowd = [socket.create_connection(to) for _ in range(PLACES)]
ended = select.select([other, crowd[0]], [], [], 60)[0]
sys.exit(not ended or (other in ended and time.monotonic() - began < SHAKE_S))  # its time is up first
