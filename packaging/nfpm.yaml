# The contents of the Debian and Red Hat packages. packaging/build runs nfpm in a directory with these files.
name: nyala
arch: ${ARCH}
platform: linux
version: ${VERSION}
version_schema: semver
section: database
maintainer: Nyala maintainers <maintainers@nyala.invalid>
description: |
  Kafka topics as replicated, updatable, columnar tables.
  Every record exactly once, durable on a quorum, queryable in well under a second, stored as Parquet.
license: Apache-2.0
contents:
  - {src: "nyala", dst: /usr/bin/nyala, file_info: {mode: 0755}}
  - {src: "nyala.yaml", dst: /etc/nyala/nyala.yaml, type: config|noreplace, file_info: {mode: 0644}}
  - {src: "nyala@.service", dst: /usr/lib/systemd/system/nyala@.service, file_info: {mode: 0644}}
  - {src: "nyala-sql.service", dst: /usr/lib/systemd/system/nyala-sql.service, file_info: {mode: 0644}}
  - {src: "nyala-sql.env", dst: /etc/nyala-sql/environment, type: config|noreplace, file_info: {mode: 0644}}
  - {src: "sysusers.conf", dst: /usr/lib/sysusers.d/nyala.conf, file_info: {mode: 0644}}
  - {src: "completion/nyala.bash", dst: /usr/share/bash-completion/completions/nyala, file_info: {mode: 0644}}
  - {src: "completion/_nyala", dst: /usr/share/zsh/vendor-completions/_nyala, file_info: {mode: 0644}}
  - {src: "completion/nyala.fish", dst: /usr/share/fish/vendor_completions.d/nyala.fish, file_info: {mode: 0644}}
  - {src: "README.md", dst: /usr/share/doc/nyala/README.md, file_info: {mode: 0644}}
  - {src: "docs", dst: /usr/share/doc/nyala/docs, type: tree}
  - {src: "configs/examples/*", dst: /usr/share/doc/nyala/configs/examples/, file_info: {mode: 0644}}
  - {src: "packaging", dst: /usr/share/nyala, type: tree}
  - {src: "../../nyala", dst: /usr/share/doc/nyala/packaging, type: symlink} # for the manual's links
  - {src: "LICENSE", dst: /usr/share/doc/nyala/copyright, file_info: {mode: 0644}}
  - {src: "licenses", dst: /usr/share/doc/nyala/licenses, type: tree}
scripts:
  postinstall: ../postinstall.sh
