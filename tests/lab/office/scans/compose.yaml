# It serves a folder of the share.
services:
  archive:
    image: example/shop:1
    ports: ["8000:80"]
    volumes: [/srv/files/office/Scans:/opt/site/scans]
