services:
  db:
    storage: 1GiB # you can raise it later, but not lower it
    resources:
      - mariadb:
          users:
            app:
              password: {file: ./app.password}
              from: [192.168.7.0/24] # your clients' network
          databases: {app: {owner: app}}
      - ip: {address: 192.168.7.98/24} # a free address in your clients' network
