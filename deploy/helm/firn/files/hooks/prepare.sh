#!/bin/sh
# Runs `firn prepare` with these arguments before an upgrade or rollback.
# Variables: FIRN_ENDPOINT; SURPLUS_ENDPOINT, of the first pod beyond `replicas`; optionally the root credential and CA_FILE.
set -eu
[ -s "${CA_FILE:-}" ] || CA_FILE=

firn_at_server() {
  firn "$@" ${CA_FILE:+--ca-file "$CA_FILE"}
}

reject() {
  echo "To skip this check and the drain, pass --no-hooks to Helm. With Argo CD, set rollout.prepare=false for one sync." >&2
  exit 1
}

echo "Asking $FIRN_ENDPOINT whether the cluster can spare a pod."
if ! firn prepare --help >/dev/null 2>&1; then
  why="this image has no firn prepare"
elif why=$(firn_at_server status 2>&1 >/dev/null); then
  firn_at_server prepare "$@" || reject
  exit
fi

# The cluster may be new or down, or this change may bring another credential, port or certificate. None of that must
# block the change, unless it removes a pod. Only the name lookup matters here.
case $(FIRN_ROOT_USER=nobody FIRN_ROOT_PASSWORD=no-password firn status --endpoint "$SURPLUS_ENDPOINT" 2>&1) in
  *"Host not found (authoritative)"*) printf 'The cluster was not checked: %s\n' "$why" ;;
  *)
    printf 'error: the change may remove %s, which cannot be drained: %s\n' "$SURPLUS_ENDPOINT" "$why" >&2
    reject
    ;;
esac
