services:
  app:
    storage: 1GiB # you can raise it later, but not lower it
    resources:
      - ip: {address: 192.168.7.83/24} # a free address in your clients' network
      - compose: ./compose.yaml
