services:
  exports:
    storage: 1GiB # you can raise it later, but not lower it
    resources:
      - nfs:
          exports:
            projects:
              path: /srv/exports/projects
              write: [192.168.7.0/24] # your clients' network
              # root: [ADDRESS] # the client on which root creates the first folders, and sets their owners
      - ip: {address: 192.168.7.82/24} # a free address in your clients' network
