#!/bin/sh
# Runs `firn init` with these arguments. Variables: FIRN_ENDPOINT, the root credential, and optionally CA_FILE.
set -eu
if ! firn init --help >/dev/null 2>&1; then
  echo "This image has no firn init, and creates the cluster by itself."
  exit
fi
exec firn init "$@" ${CA_FILE:+--ca-file "$CA_FILE"}
