services:
  wiki:
    storage: 1GiB # you can raise it later, but not lower it
    resources:
      - ip: {address: 192.168.7.80/24} # a free address in your clients' network
      - mariadb:
          users: {wiki: {password: {file: ./wiki.password}}}
          databases: {wiki: {owner: wiki}}
      - systemd:
          unit: apache2
          packages: [apache2, libapache2-mod-php, mediawiki, php-mysql]
          check: {http: "http://192.168.7.80/mediawiki/index.php/Special:UserLogin"} # that address
          files:
            /etc/apache2/ports.conf: {content: "Listen 192.168.7.80:80\n"} # that address
            /etc/mediawiki/wiki.password: {secret: {file: ./wiki.password}, group: www-data}
            /etc/mediawiki/admin.password:
              {secret: {file: ./admin.password}, group: www-data, onChange: nothing}
            /etc/mediawiki/LocalSettings.php:
              content: |
                <?php
                require '/srv/wiki/data/LocalSettings.php';
                $wgServer = 'http://192.168.7.80'; # that address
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
                php /usr/share/mediawiki/maintenance/install.php --confpath /srv/wiki/data \
                  --dbserver 127.0.0.1:3306 --dbname wiki --dbuser wiki \
                  --dbpassfile /etc/mediawiki/wiki.password \
                  --passfile /etc/mediawiki/admin.password \
                  --scriptpath /mediawiki Wiki Admin # the name of the wiki
                sync "$MW_CONFIG_FILE"
            /etc/systemd/system/apache2.service.d/wiki.conf:
              content: |
                [Service]
                ExecStartPre=install -d -o www-data -m 750 /srv/wiki/data
                ExecStartPre=chattr +S /srv/wiki/data
                ExecStartPre=runuser -u www-data /usr/local/bin/install-wiki
