# It has the same port as the shop, and a further one.
services:
  web:
    image: example/shop:1
    entrypoint: socat TCP-LISTEN:80,fork,reuseaddr EXEC:/answer
    init: true
    security_opt: [no-new-privileges]
    ports: ["80:80"]
    volumes: [./answer:/answer:ro]
  admin:
    image: example/shop:1
    ports: ["2222:80"]
