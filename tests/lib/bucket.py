#!/usr/bin/python3
"""bucket.py PORT FOLDER ADDRESS: S3's multipart upload, for the key `tester` with the secret `open-sesame`.
Checks signatures and bodies as S3 does. A complete object is a file in FOLDER. The first part of each gets a 503 once."""
import hashlib, hmac, http.server, os, re, socketserver, sys, urllib.parse

uploads = {}


def signature(r, url, scope, names):
    query = sorted(urllib.parse.parse_qsl(url.query, keep_blank_values=True))
    request = "\n".join([r.command, url.path, urllib.parse.urlencode(query, quote_via=urllib.parse.quote),
                         *(f"{n}:{r.headers[n].strip()}" for n in names.split(";")), "", names, r.headers["x-amz-content-sha256"]])
    key = b"AWS4open-sesame"
    for word in [*scope.split("/"), "\n".join(["AWS4-HMAC-SHA256", r.headers["x-amz-date"], scope, hashlib.sha256(request.encode()).hexdigest()])]:
        key = hmac.digest(key, word.encode(), "sha256")
    return key.hex()


class Bucket(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def serve(self, url, body):
        said = re.fullmatch(r"AWS4-HMAC-SHA256 Credential=tester/(\S+), SignedHeaders=(\S+), Signature=(\w+)", self.headers["Authorization"])
        if not said or said[3] != signature(self, url, said[1], said[2]) or hashlib.sha256(body).hexdigest() != self.headers["x-amz-content-sha256"]:
            return 403, "<Error><Code>SignatureDoesNotMatch</Code></Error>"
        query = dict(urllib.parse.parse_qsl(url.query, keep_blank_values=True))
        if "uploads" in query:
            uploads[f"a+b/{len(uploads)}="] = {}
            return 200, f"<InitiateMultipartUploadResult><UploadId>{list(uploads)[-1]}</UploadId></InitiateMultipartUploadResult>"
        parts = uploads[query["uploadId"]]
        if self.command == "PUT":
            first = not parts
            parts[query["partNumber"], hashlib.md5(body).hexdigest()] = body
            return (503, "<Error><Code>SlowDown</Code></Error>") if first else (200, "")
        if self.command == "DELETE":
            return 204, ""
        name = os.path.join(sys.argv[2], os.path.basename(url.path))
        with open(name + ".part", "wb") as f:
            f.writelines(parts[p] for p in re.findall(r'<PartNumber>(\d+)</PartNumber><ETag>"(\w+)"', body.decode()))
        os.rename(name + ".part", name)
        return 200, "<CompleteMultipartUploadResult/>"

    def answer(self):
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        status, text = self.serve(urllib.parse.urlsplit(self.path), body)
        self.send_response(status)
        self.send_header("ETag", f'"{hashlib.md5(body).hexdigest()}"')
        self.send_header("Content-Length", len(text))
        self.end_headers()
        self.wfile.write(text.encode())

    do_PUT = do_POST = do_DELETE = answer


socketserver.ThreadingTCPServer((sys.argv[3], int(sys.argv[1])), Bucket).serve_forever()
