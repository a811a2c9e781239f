#!/bin/sh
# Installs the linters and axe into node_modules, unless it already matches package-lock.json.
set -eu
cd "$(dirname "$0")"
# Several test workers may call this at once.
exec 9<package.json
flock 9
cmp -s package-lock.json node_modules/.installed-lock && exit 0
rm -rf node_modules
npm ci --silent
cp package-lock.json node_modules/.installed-lock
