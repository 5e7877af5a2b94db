# Functions for .ci/run and .ci/suites: steps with a timeout, their summary, and the installation of
# programs.
# shellcheck shell=bash

step_group=   # the process group of the running step
step_lines=() # the summary's line for each finished step

clock() { printf '%d:%02d' "$(($1 / 60))" "$(($1 % 60))"; }
summary_line() { printf '%7s %7s  %-16s %s\n' "$@"; }

# end_group GRACE : ends all processes of the running step. They get GRACE seconds after SIGTERM.
end_group() {
	local tenths=$(($1 * 10))
	kill -TERM -- "-$step_group" 2>/dev/null || return 0
	while ((tenths-- > 0)) && kill -0 -- "-$step_group" 2>/dev/null; do
		sleep 0.1
	done
	kill -KILL -- "-$step_group" 2>/dev/null || true
}

# step NAME BUDGET TIMEOUT COMMAND... : runs the command once, in a process group of its own. Times
# are in seconds. A step that exceeds its budget is reported. One that exceeds its timeout fails.
step() {
	local name=$1 budget=$2 timeout=$3 begin=$SECONDS result=ok status=0 took
	shift 3
	printf '\n=== %s\n' "$name"
	set -m
	"$@" </dev/null &
	step_group=$!
	set +m
	while kill -0 "$step_group" 2>/dev/null; do
		if ((SECONDS - begin > timeout)); then
			result='TIMED OUT'
			break
		fi
		sleep 0.1
	done 2>/dev/null
	took=$((SECONDS - begin))
	# Also after a pass, so that no process that was left running slows the next step.
	end_group 5 2>/dev/null
	wait "$step_group" 2>/dev/null || status=$?
	step_group=
	if [ "$result" != ok ]; then
		status=1
	elif ((status != 0)); then
		result=FAILED
	elif ((took > budget)); then
		result='ok, over budget'
	fi
	echo "=== $name: $result after $(clock "$took") (budget $(clock "$budget"), timeout $(clock "$timeout"))"
	step_lines+=("$(summary_line "$(clock "$took")" "$(clock "$budget")" "$result" "$name")")
	((status == 0))
}

# beside TARGET OTHERS... : makes a target that mostly waits, while the others, one after another,
# use the cores that it leaves idle. They have the lowest priority, so they must not depend on real
# time. Use it as the command of a step, which ends the others if the target fails.
beside() {
	nice -n 19 make "${@:2}" &
	local others=$!
	make "$1" && wait "$others"
}

# finish runs when the script exits, for any reason.
finish() {
	local status=$? result=passed
	step_group=${step_group:-$(jobs -p)} # a signal may arrive just after a step has started
	# A shorter grace than a step's, because this script may itself be a step that is being ended.
	[ -z "$step_group" ] || end_group 2 2>/dev/null
	((status == 0)) || result=FAILED
	if ((${#step_lines[@]} > 0)); then
		echo
		summary_line time budget result step
		printf '%s\n' "${step_lines[@]}"
		summary_line "$(clock "$SECONDS")" '' "$result" total
	fi
}
trap finish EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 143' TERM

# installed PROGRAM : reports whether a program can be used.
installed() {
	case $1 in
	python3) python3 -c 'import ensurepip' 2>/dev/null ;; # Debian packages venv separately
	initdb) command -v initdb || (set +f && compgen -G '/usr/lib/postgresql/*/bin/initdb') ;;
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
	step "install ${packages[*]}" 120 900 env DEBIAN_FRONTEND=noninteractive \
		sh -c 'apt-get -qq update && apt-get -qq install --yes --no-install-recommends "$@"' sh "${packages[@]}"
}
