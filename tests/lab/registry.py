"""registry.py PORT PID_FILE: serves the static BusyBox as an image. Each request for a tag makes a new one."""

import hashlib
import io
import json
import os
import sys
import tarfile
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

BLOBS = {}


def store(kind, data):
    digest, media_type = f"sha256:{hashlib.sha256(data).hexdigest()}", f"application/vnd.oci.image.{kind}"
    BLOBS[digest] = media_type, data
    return {"mediaType": media_type, "digest": digest, "size": len(data)}


def new_image():
    files = io.BytesIO()
    with tarfile.open(fileobj=files, mode="w") as archive:
        archive.add("/bin/busybox", "bin/busybox")
        for name in ("httpd", "sh", "sync"):
            link = tarfile.TarInfo(f"bin/{name}")
            link.type, link.linkname = tarfile.SYMTYPE, "busybox"
            archive.addfile(link)
    layer = store("layer.v1.tar", files.getvalue())
    config = {
        "architecture": "amd64",
        "os": "linux",
        "config": {"Labels": {"build": str(len(BLOBS))}, "Volumes": {"/data/cgi-bin": {}}},
        "rootfs": {"type": "layers", "diff_ids": [layer["digest"]]},
    }
    manifest = {"schemaVersion": 2, "config": store("config.v1+json", json.dumps(config).encode()), "layers": [layer]}
    return store("manifest.v1+json", json.dumps(manifest).encode())["digest"]


class Registry(BaseHTTPRequestHandler):
    def do_GET(self):
        folder, _, name = self.path.rpartition("/")
        if folder == "/v2/library/busybox/manifests" and not name.startswith("sha256:"):
            name = new_image()
        unknown = b'{"errors": [{"code": "MANIFEST_UNKNOWN", "message": "manifest unknown"}]}'
        media_type, data = BLOBS.get(name, ("application/json", unknown))
        self.send_response(200 if name in BLOBS or self.path == "/v2/" else 404)
        self.send_header("Content-Type", media_type)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)


Path(sys.argv[2]).write_text(f"{os.getpid()}\n")
ThreadingHTTPServer(("", int(sys.argv[1])), Registry).serve_forever()
