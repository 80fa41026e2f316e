volumes:
  db: {replica: 2, bricks: [node01:/data1/db, node02:/data1/db]} # directories on the file system for the data
  wiki: {replica: 2, bricks: [node01:/data1/wiki, node02:/data1/wiki]}

mounts:
  db: {volume: db, path: /srv/db, image: {size: 1GiB}} # the room for the pages
  wiki: {volume: wiki, path: /srv/wiki, image: {size: 512MiB}} # the room for uploads

services:
  db:
    resources:
      - ip: {address: 192.168.8.90/24} # a free address in the network of your servers
      - mount: db
      - mariadb:
          dataDir: /srv/db/mysql
          users: {wiki: {password: {file: ./wiki.password}, from: [192.168.8.0/24]}} # that network
          databases: {wiki: {owner: wiki}}
  wiki:
    after: [db]
    apartFrom: [db]
    resources:
      - ip: {address: 192.168.7.80/24} # a free address in the network of your clients
      - mount: wiki
      - directory: {path: /srv/wiki/data, owner: www-data, mode: "0750"}
      - systemd:
          unit: apache2
          packages: [apache2, libapache2-mod-php, mediawiki, php-mysql]
          check: {http: "http://localhost/mediawiki/index.php?title=Special:UserLogin"}
          files:
            /etc/mediawiki/wiki.password: {secret: {file: ./wiki.password}, group: www-data}
            /etc/mediawiki/admin.password: {secret: {file: ./admin.password}, group: www-data, onChange: nothing}
            /etc/mediawiki/LocalSettings.php:
              content: |
                <?php
                require '/srv/wiki/data/LocalSettings.php';
                $wgServer = 'http://192.168.7.80'; # the address of the wiki
                $wgDBserver = '192.168.8.90'; # the address of the database
                $wgDBpassword = rtrim(file_get_contents('/etc/mediawiki/wiki.password'), "\r\n");
                $wgGroupPermissions['*']['read'] = false;
                $wgGroupPermissions['*']['edit'] = false;
                $wgGroupPermissions['*']['createaccount'] = false;
                $wgEnableUploads = true;
                $wgUploadDirectory = '/srv/wiki/data/uploads';
                $wgUploadPath = "$wgScriptPath/img_auth.php";
            /usr/local/bin/install-wiki:
              mode: "0755"
              content: |
                #!/bin/sh -e
                export MW_CONFIG_FILE=/srv/wiki/data/LocalSettings.php
                [ ! -s "$MW_CONFIG_FILE" ] || exit 0
                php /usr/share/mediawiki/maintenance/install.php --confpath /srv/wiki/data --scriptpath /mediawiki \
                  --dbname wiki --dbuser wiki --dbpassfile /etc/mediawiki/wiki.password \
                  --passfile /etc/mediawiki/admin.password \
                  --dbserver 192.168.8.90 Wiki Admin # the address of the database, and the name of the wiki
                sync "$MW_CONFIG_FILE"
            /etc/systemd/system/apache2.service.d/wiki.conf:
              content: |
                [Service]
                ExecStartPre=runuser -u www-data /usr/local/bin/install-wiki

backups:
  pages:
    service: db
    schedule: daily 02:30
    keep: 14d
    repository: {directory: /mnt/nas} # a folder on another machine that both servers mount; or `ssh`, or `s3`
    password: {file: ./backup.password}
  uploads:
    service: wiki
    schedule: hourly
    keep: 14d
    repository: {directory: /mnt/nas} # the same
    password: {file: ./backup.password}
