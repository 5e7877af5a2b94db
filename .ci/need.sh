# Installs the programs that a check needs.
# shellcheck shell=bash

# installed PROGRAM : reports whether a program can be used.
installed() {
	case $1 in
	python3) python3 -c 'import ensurepip' 2>/dev/null ;; # Debian packages venv separately
	initdb) command -v initdb || compgen -G '/usr/lib/postgresql/*/bin/initdb' ;;
	psqlodbc) grep -s '^\[PostgreSQL Unicode\]' /etc/odbcinst.ini && command -v isql ;;
	*) PATH=$PATH:/usr/sbin command -v "$1" ;;
	esac >/dev/null
}

# need PROGRAM... : installs the missing programs with apt-get if it runs as root. Otherwise it says
# what to install, and fails.
need() {
	local program packages=()
	for program; do
		installed "$program" && continue
		case $program in
		cargo | go | micromamba) # Debian's Rust and Go are too old, and it has no micromamba
			echo "$program is missing: install it from its own site" >&2
			return 1
			;;
		dpkg-deb) packages+=(dpkg) ;;
		gcc) packages+=(gcc libc6-dev) ;;
		initdb) packages+=(postgresql) ;;
		ip) packages+=(iproute2) ;;
		javac) packages+=(default-jdk-headless) ;; # 17 or later
		kadmin.local) packages+=(krb5-kdc krb5-admin-server) ;;
		mariadbd) packages+=(mariadb-server-core mariadb-client-core) ;;
		mkfs.ext4) packages+=(e2fsprogs) ;;
		mvn) packages+=(maven) ;;
		promtool) packages+=(prometheus) ;;
		psql) packages+=(postgresql-client) ;;
		psqlodbc) packages+=(odbc-postgresql unixodbc) ;;
		python3) packages+=(python3 python3-venv) ;;
		systemd-analyze) packages+=(systemd) ;;
		fsfreeze | nsenter | setpriv | unshare) packages+=(util-linux) ;;
		*) packages+=("$program") ;;
		esac
	done
	((${#packages[@]} > 0)) || return 0
	if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
		echo "programs are missing: install ${packages[*]}" >&2
		return 1
	fi
	apt-get -qq update && DEBIAN_FRONTEND=noninteractive apt-get -qq install --yes --no-install-recommends "${packages[@]}"
}

# install_console_tools installs the pinned npm packages of the console's tests and linters.
install_console_tools() {
	[ test/interop/console/package-lock.json -nt bin/console/node_modules/.package-lock.json ] || return 0
	mkdir -p bin/console
	cp test/interop/console/package*.json bin/console
	(cd bin/console && npm ci --ignore-scripts --no-audit --no-fund --prefer-offline)
}
