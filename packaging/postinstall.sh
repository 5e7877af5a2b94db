#!/bin/sh
# Creates the users of the node and of the SQL gateway. It starts nothing, because both must be configured first.
set -e
for user in nyala nyala-sql; do
	if ! getent passwd $user >/dev/null; then
		if command -v systemd-sysusers >/dev/null; then
			systemd-sysusers nyala.conf
		else
			useradd --system --user-group --home-dir /var/lib/$user --shell /usr/sbin/nologin $user
		fi
	fi
	mkdir -p /var/lib/$user
	chown $user:$user /var/lib/$user
done
# Files that nyala access init creates here get the owner of the directory.
if [ ! -e /etc/nyala/access ]; then
	install -d -o nyala -g nyala /etc/nyala/access
fi
