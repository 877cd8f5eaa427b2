# The .deb and the .rpm. scripts/dist runs nfpm in a directory whose root/ has what make install puts under /usr.
name: holdfast
arch: ${PACKAGE_ARCH}
version: ${PACKAGE_VERSION}
section: admin
maintainer: The Holdfast authors
description: |-
  Managers for a cluster of Docker Engines
  Holdfast replaces the managers of Docker Swarm, and adds history, rollbacks and backups.
contents:
  - { src: root/usr/bin/*, dst: /usr/bin/ }
  - { src: root/usr/lib/systemd/system/*, dst: /usr/lib/systemd/system/ }
  - { src: root/usr/share/man/man1/*, dst: /usr/share/man/man1/ }
  - { src: root/usr/share/bash-completion/completions/*, dst: /usr/share/bash-completion/completions/ }
  - { src: root/usr/share/fish/vendor_completions.d/*, dst: /usr/share/fish/vendor_completions.d/ }
  - { src: root/usr/share/zsh/site-functions/*, dst: /usr/share/zsh/site-functions/, packager: rpm }
  - { src: root/usr/share/zsh/site-functions/*, dst: /usr/share/zsh/vendor-completions/, packager: deb }
  - { src: root/usr/share/doc/holdfast, dst: /usr/share/doc/holdfast, type: tree }
  - { src: root/usr/share/holdfast, dst: /usr/share/holdfast, type: tree }
  # It may hold a join token.
  - { src: root/usr/share/doc/holdfast/holdfast.env, dst: /etc/default/holdfast, type: config|noreplace, file_info: { mode: 0600 } }
  - { src: package/logrotate, dst: /etc/logrotate.d/holdfast, type: config|noreplace, file_info: { mode: 0644 } }
  - { src: package/needrestart.conf, dst: /etc/needrestart/conf.d/holdfast.conf, type: config|noreplace, file_info: { mode: 0644 } }
  # dpkg and rpm remove a directory only if it is empty.
  - { dst: /var/backups/holdfast, type: dir, file_info: { mode: 0700 } }
# The default is level 9, which takes several times as long, and saves a few percent.
deb: { compression: "gzip:5" }
rpm: { compression: "gzip:5" }
scripts:
  postinstall: package/reload
  preremove: package/stop
  postremove: package/removed
