#!/usr/bin/python3
"""bucket.py PORT FOLDER ADDRESS: S3's multipart upload, for the key `tester` with the secret `open-sesame`.
Checks signatures and bodies as S3 does. A complete object is a file in FOLDER. The first part of each gets a 503 once.
Parts need Content-MD5, as with Object Lock. The bucket's name selects more faults:
  flaky  six more transient errors for the first part; InternalError with 200 for the first completion;
         then white space before the result, for ORLOP_TEST_COMPLETION_S seconds
  busy   503 for every part
  moved  the wrong region"""
import base64, collections, hashlib, hmac, http.server, os, re, socketserver, sys, time, urllib.parse

uploads = {}
requests = collections.Counter()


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
        bucket = url.path.split("/")[1]
        if bucket == "moved":
            return 400, "<Error><Code>AuthorizationHeaderMalformed</Code><Region>eu-west-1</Region></Error>"
        if "uploads" in query:
            uploads[f"a+b/{len(uploads)}="] = {}
            return 200, f"<InitiateMultipartUploadResult><UploadId>{list(uploads)[-1]}</UploadId></InitiateMultipartUploadResult>"
        parts = uploads[query["uploadId"]]
        requests[query["uploadId"], self.command] += 1
        attempt = requests[query["uploadId"], self.command]
        if self.command == "PUT":
            if self.headers["Content-MD5"] != base64.b64encode(hashlib.md5(body).digest()).decode():
                return 400, "<Error><Code>InvalidRequest</Code><Message>Content-MD5 is required</Message></Error>"
            if bucket == "flaky" and attempt == 1:
                return 400, "<Error><Code>RequestTimeout</Code></Error>"
            if bucket == "busy" or (bucket == "flaky" and attempt <= 6):
                return 503, ""
            first = not parts
            parts[query["partNumber"], hashlib.md5(body).hexdigest()] = body
            return (503, "<Error><Code>SlowDown</Code></Error>") if first else (200, "")
        if self.command == "DELETE":
            return 204, ""
        if bucket == "flaky" and attempt == 1:
            return 200, "<Error><Code>InternalError</Code></Error>"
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
        seconds = int(os.environ.get("ORLOP_TEST_COMPLETION_S", "1")) if "/flaky/" in self.path and "<Complete" in text else 0
        if "/busy/" in self.path:
            self.send_header("Retry-After", "200")
        self.send_header("Content-Length", seconds * 100 + len(text))
        self.end_headers()
        for _ in range(seconds):
            self.wfile.write(b" " * 100)
            time.sleep(1)
        self.wfile.write(text.encode())

    do_PUT = do_POST = do_DELETE = answer


socketserver.ThreadingTCPServer((sys.argv[3], int(sys.argv[1])), Bucket).serve_forever()
