# Runs commands with a timeout, and prints a summary when the script exits.
# shellcheck shell=bash

step_group=  # the process group of the running step
step_result= # of the last step: ok, FAILED or stopped
summary=

clock() { printf '%d:%02d' "$(($1 / 60))" "$(($1 % 60))"; }

# end_step ends all processes of the running step. They get five seconds after SIGTERM.
end_step() {
	local tenths=50
	kill -TERM -- "-$step_group" || return 0
	while ((tenths-- > 0)) && kill -0 -- "-$step_group"; do
		sleep 0.1
	done
	kill -KILL -- "-$step_group" || true
} 2>/dev/null

# step SECONDS COMMAND... : runs the command in a process group of its own, and stops it after that
# time. It fails unless the command has succeeded.
step() {
	local timeout=$1 begin=$SECONDS
	shift
	printf '\n=== %s\n' "$*"
	set -m
	"$@" </dev/null &
	step_group=$!
	set +m

	step_result=ok
	while kill -0 "$step_group" && [ "$step_result" = ok ]; do
		((SECONDS - begin < timeout)) || step_result=stopped
		sleep 0.2
	done 2>/dev/null
	# Also after a pass, so that no process that was left running slows the next step.
	end_step
	wait "$step_group" 2>/dev/null || step_result=${step_result/ok/FAILED}
	step_group=

	summary+=$(printf '\n%7s  %-8s %.100s' "$(clock $((SECONDS - begin)))" "$step_result" "$*")
	[ "$step_result" = ok ]
}

finish() {
	local status=$? result=passed
	[ -z "$step_group" ] || end_step
	((status == 0)) || result=FAILED
	printf '%s\n%7s  %-8s total\n' "$summary" "$(clock $SECONDS)" "$result"
}
trap finish EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 143' TERM

# The caller's variables must not change what the steps run.
unset MAKEFLAGS MAKELEVEL ARGS PACKAGES NAME SEED NYALA_SEED NYALA_SEEDS "${!RAPID_@}"
