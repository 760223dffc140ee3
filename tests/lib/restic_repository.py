#!/usr/bin/env python3
"""restic_repository.py DIRECTORY PASSPHRASE [--no-node-key]: creates an empty restic repository whose keys are cheap to open.

restic calibrates scrypt to half a second per command, which would be most of a test's time. The second key is the one
that `orlop backup setup` would add for the nodes. The format is in restic's design document.
"""
import base64
import hashlib
import json
import os
import pathlib
import subprocess
import sys


def aes_ctr(key, iv, data):
    command = ["openssl", "enc", f"-aes-{len(key) * 8}-ctr", "-K", key.hex(), "-iv", iv.hex()]
    return subprocess.run(command, input=data, stdout=subprocess.PIPE, check=True).stdout


def encode(value):
    return json.dumps(value, default=lambda data: base64.b64encode(data).decode()).encode()


def encrypt(key, value):
    """AES-256-CTR with Poly1305-AES."""
    iv = os.urandom(16)
    data = aes_ctr(key[:32], iv, encode(value))
    mac_key = key[48:] + aes_ctr(key[32:48], iv, bytes(16))
    command = ["openssl", "mac", "-binary", "-macopt", "hexkey:" + mac_key.hex(), "POLY1305"]
    return iv + data + subprocess.run(command, input=data, stdout=subprocess.PIPE, check=True).stdout


def main():
    top, passphrase = pathlib.Path(sys.argv[1]), sys.argv[2].encode()
    master, repository_id = os.urandom(64), os.urandom(32).hex()
    for name in "data", "index", "keys", "locks", "snapshots":
        (top / name).mkdir(parents=True)
    config = {"version": 2, "id": repository_id, "chunker_polynomial": "25b468838dcb75"}
    (top / "config").write_bytes(encrypt(master, config))
    for_nodes = hashlib.scrypt(passphrase, salt=repository_id.encode(), n=1 << 15, r=8, p=8, maxmem=64 << 20, dklen=32)
    for password in [passphrase] if "--no-node-key" in sys.argv[3:] else [passphrase, for_nodes.hex().encode()]:
        salt = os.urandom(64)
        secret = {"encrypt": master[:32], "mac": {"k": master[32:48], "r": master[48:]}}
        data = encrypt(hashlib.scrypt(password, salt=salt, n=16, r=8, p=1), secret)
        key = encode({"kdf": "scrypt", "N": 16, "r": 8, "p": 1, "salt": salt, "data": data})
        (top / "keys" / hashlib.sha256(key).hexdigest()).write_bytes(key)


main()
