#!/bin/sh
# Applies the chart's buckets, policies, users and bucket backups. It can be repeated, and needs only firn, curl and sleep.
# plan.sh, which the chart writes beside this file, calls the functions below.
# Variables: FIRN_ENDPOINT, FIRN_ROOT_USER, FIRN_ROOT_PASSWORD, and optionally CA_FILE.
set -eu
export LC_ALL=C
here=${0%/*}
scratch=${TMPDIR:-/tmp}
# shellcheck source=/dev/null
. "$here/zip.sh"

fail() {
  printf 'error: %s\n' "$1" >&2
  exit 1
}

# Like firnd, it drops surrounding white space, such as the newline at the end of a Secret that was made from a file.
trimmed() {
  rest=${1#"${1%%[![:space:]]*}"}
  printf %s "${rest%"${rest##*[![:space:]]}"}"
}

# Prints $1, trimmed, for use between double quotes in JSON or in a curl configuration.
escaped() {
  rest=$(trimmed "$1")
  while [ -n "$rest" ]; do
    character=${rest%"${rest#?}"}
    rest=${rest#?}
    case $character in [\"\\]) printf '\134' ;; esac
    printf %s "$character"
  done
}

firn_at_server() {
  firn "$@" ${CA_FILE:+--ca-file "$CA_FILE"}
}

curl_at_server() {
  curl --silent --show-error --noproxy '*' --max-time 60 ${CA_FILE:+--cacert "$CA_FILE"} "$@"
}

# s3 METHOD PATH [BODY]: sets $status and $response. The credential stays out of the process list.
s3() {
  response=$(printf 'user = "%s:%s"\n' "$(escaped "$FIRN_ROOT_USER")" "$(escaped "$FIRN_ROOT_PASSWORD")" |
    curl_at_server --config - --aws-sigv4 aws:amz:us-east-1:s3 --header 'x-amz-content-sha256: UNSIGNED-PAYLOAD' \
      --request "$1" ${3:+--data-raw "$3"} --write-out '\n%{http_code}' "$FIRN_ENDPOINT/$2")
  status=${response##*[!0-9]}
  response=${response%?"$status"}
}

s3_or_fail() {
  s3 "$@"
  case $status in 2??) ;; *) fail "$1 /$2 returned $status: $response" ;; esac
}

create_bucket() {
  s3 GET "$1?location="
  [ "$status" != 200 ] || return 0
  s3_or_fail PUT "$1"
  echo "Created the bucket $1."
}

set_versioning() {
  s3_or_fail PUT "$1?versioning=" "<VersioningConfiguration><Status>$2</Status></VersioningConfiguration>"
}

# A bucket that never had versioning stays as it is.
suspend_versioning() {
  s3_or_fail GET "$1?versioning="
  case $response in *'>Enabled<'*) set_versioning "$1" Suspended ;; esac
}

# An existing configuration keeps its default retention.
enable_object_lock() {
  s3 GET "$1?object-lock="
  [ "$status" != 200 ] || return 0
  [ "$status" = 404 ] || fail "GET /$1?object-lock returned $status: $response"
  s3_or_fail PUT "$1?object-lock=" \
    '<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>'
}

put_bucket_policy() {
  s3_or_fail PUT "$1?policy=" "$2"
}

delete_bucket_policy() {
  s3_or_fail DELETE "$1?policy="
}

put_policy() {
  printf %s "$2" >"$scratch/policy.json"
  firn_at_server policy add "$1" "$scratch/policy.json" --replace || fail "cannot store the policy $1"
}

# put_user NAME SECRET_KEY STATUS keep|replace POLICY...
# `firn user add` always generates the key. An import takes a given one, and sets the policies in the same transaction.
put_user() {
  user=$1
  record="{\"$user\": {\"secretKey\": \"$(escaped "$2")\", \"status\": \"$3\"}}"
  attached=$4
  shift 4
  policies=
  for policy; do
    # An import would skip a policy that does not exist.
    firn_at_server policy show "$policy" >/dev/null || fail "cannot attach the policy $policy to $user"
    policies=${policies:+$policies,}$policy
  done
  set -- iam-assets/users.json "$record"
  [ "$attached" = keep ] || set -- "$@" iam-assets/user_mappings.json "{\"$user\": {\"policy\": \"$policies\"}}"
  print_zip "$@" >"$scratch/user.zip"
  firn_at_server iam import "$scratch/user.zip" >/dev/null || fail "cannot store the user $user"
  : >"$scratch/user.zip"
  echo "Stored the user $user."
}

# add_backup BUCKET ACCESS_KEY SECRET_KEY CA_CERTIFICATES FLAG...
# The keys stay out of the process list. It never passes --replace: an empty bucket would then replace its own backup.
add_backup() (
  bucket=$1
  FIRN_REMOTE_ACCESS_KEY=$(trimmed "$2")
  FIRN_REMOTE_SECRET_KEY=$(trimmed "$3")
  export FIRN_REMOTE_ACCESS_KEY FIRN_REMOTE_SECRET_KEY
  certificates=$4
  shift 4
  if [ -n "$certificates" ]; then
    printf '%s\n' "$certificates" >"$scratch/remote-ca.pem"
    set -- "$@" --remote-ca-file "$scratch/remote-ca.pem"
  fi
  firn_at_server backup add "$bucket" "$@" || fail "cannot add the backup of $bucket"
)

# The CA's file is empty for a public CA, and until a certificate manager has written the Secret.
is_ready() {
  CA_FILE=
  [ ! -s "$named_ca_file" ] || CA_FILE=$named_ca_file
  curl_at_server --fail --max-time 5 "$FIRN_ENDPOINT/firn/health/ready"
}

named_ca_file=${CA_FILE:-}
until is_ready; do
  echo "Waiting for $FIRN_ENDPOINT."
  sleep 2
done
# shellcheck source=/dev/null
. "$here/plan.sh"
echo "Done."
