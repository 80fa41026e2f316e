"""registry.py PORT PID_FILE [LAYER]: serves the static BusyBox as an image. Each request for a tag makes a new one.

With the layer of Debian's programs, it also serves the images of `shop/compose.yaml`. These stay the same.
"""

import hashlib
import io
import json
import os
import sys
import tarfile
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

BLOBS = {}
SHOP_PROGRAMS = Path(__file__).with_name("shop") / "programs"
PING = {"Test": ["CMD-SHELL", "redis-cli ping | grep -q PONG && touch /tmp/checked"]}
# They behave like the images with these names on Docker Hub.
SHOP = {
    "library/postgres": {"Entrypoint": ["/opt/postgres"], "Volumes": {"/var/lib/postgresql/data": {}}},
    "library/redis": {"Cmd": ["redis-server"], "WorkingDir": "/data", "Volumes": {"/data": {}}, "Healthcheck": PING},
    "example/shop": {"Cmd": ["/opt/web"], "User": "www-data"},
    # It has no digest that a node may ask for, as if Podman had that from another repository.
    "example/copy": {"User": "www-data"},
}


def store(kind, data):
    digest, media_type = f"sha256:{hashlib.sha256(data).hexdigest()}", f"application/vnd.oci.image.{kind}"
    BLOBS[digest] = media_type, data
    return {"mediaType": media_type, "digest": digest, "size": len(data)}


def new_layer(files, links=()):
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w") as archive:
        for source, name in files:
            archive.add(source, name)
        for name in links:
            link = tarfile.TarInfo(f"bin/{name}")
            link.type, link.linkname = tarfile.SYMTYPE, "busybox"
            archive.addfile(link)
    return store("layer.v1.tar", data.getvalue())


def new_image(layers, settings):
    rootfs = {"type": "layers", "diff_ids": [it["digest"] for it in layers]}
    config = {"architecture": "amd64", "os": "linux", "config": settings, "rootfs": rootfs}
    manifest = {"schemaVersion": 2, "config": store("config.v1+json", json.dumps(config).encode()), "layers": layers}
    return store("manifest.v1+json", json.dumps(manifest).encode())["digest"]


def tagged(repository, tag):
    if repository == "library/busybox":
        layer = new_layer([("/bin/busybox", "bin/busybox")], ("httpd", "sh", "sync"))
        return new_image([layer], {"Labels": {"build": str(len(BLOBS))}, "Volumes": {"/data/cgi-bin": {}}})
    if repository in SHOP and DEBIAN:
        environment = ["PATH=/bin:/usr/bin:/usr/lib/postgresql/15/bin", f"VERSION={tag}"]
        return new_image([*DEBIAN, new_layer([(SHOP_PROGRAMS, "opt")])], {**SHOP[repository], "Env": environment})
    return tag


class Registry(BaseHTTPRequestHandler):
    def do_GET(self):
        folder, _, name = self.path.rpartition("/")
        if folder.endswith("/manifests") and not name.startswith("sha256:"):
            name = tagged(folder.removeprefix("/v2/").removesuffix("/manifests"), name)
        elif folder == "/v2/example/copy/manifests":
            name = ""
        unknown = b'{"errors": [{"code": "MANIFEST_UNKNOWN", "message": "manifest unknown"}]}'
        media_type, data = BLOBS.get(name, ("application/json", unknown))
        self.send_response(200 if name in BLOBS or self.path == "/v2/" else 404)
        self.send_header("Content-Type", media_type)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)


DEBIAN = [store("layer.v1.tar", Path(it).read_bytes()) for it in sys.argv[3:]]
Path(sys.argv[2]).write_text(f"{os.getpid()}\n")
ThreadingHTTPServer(("", int(sys.argv[1])), Registry).serve_forever()
