"""The client of postgres_ha.sh: inserts increasing numbers through the primary's address, and prints each acknowledged one."""

import itertools
import time
from pathlib import Path

import psycopg2

password = Path("/run/secrets/postgres_password").read_text().rstrip("\n")
connection = None
for number in itertools.count(1):
    try:
        if connection is None:
            connection = psycopg2.connect(host="primary", user="postgres", password=password, connect_timeout=3,
                                          keepalives_idle=5, keepalives_interval=2, tcp_user_timeout=10000)
            connection.autocommit = True
        connection.cursor().execute("INSERT INTO writes VALUES (%s)", (number,))
        print("acknowledged", number, flush=True)
        time.sleep(0.05)
    except psycopg2.Error as error:
        print("failed", number, " ".join(str(error).split()), flush=True)
        connection = None
        time.sleep(0.5)
