# Runs a custom issuer's command for each request from the worker. The arguments are the directory that both containers
# share, and then the command. It needs only `sh` and `sleep`.
#
# The worker writes N.request, which has the verb and then one NAME=value on each line. This script answers with
# N.output, and then with the exit code in N.status.
directory=$1
shift
trap 'exit 0' TERM

answer() {
  read -r verb
  while IFS= read -r variable; do export "$variable"; done
  exec "$@" "$verb" </dev/null
}

while :; do
  for request in "$directory"/*.request; do
    call=${request%.request}
    if [ ! -e "$request" ] || [ -e "$call.status" ]; then continue; fi
    # If the output exists, this container has been restarted. The command may have acted, so it must not run again.
    [ ! -e "$call.output" ] && (answer "$@") <"$request" >"$call.output"
    echo "$?" >"$call.status"
  done
  sleep 0.02 2>/dev/null || sleep 1
done
