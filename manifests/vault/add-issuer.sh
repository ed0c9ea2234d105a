#!/bin/sh
# Creates the Vault policy and role for one item of worker.issuers, as `chatelaine init vault` does. Log in as an admin,
# and list the paths of all its entries, because the policy is replaced:
#
#   add-issuer.sh garage write kv:storage/backups kv:storage/photos
#   add-issuer.sh postgres read kv:home/app
#
# Databases need only `read`. Optional:
#   BAO               the CLI (default: bao if it is installed, and vault otherwise)
#   WORKER_NAMESPACE  the worker's namespace (default: chatelaine-worker)
#   WORKER_ROLE       the worker's role (default: chatelaine-restore)
#   AUTH_MOUNT        the path of the Kubernetes auth method (default: kubernetes)
set -eu
if [ -n "${BAO:-}" ]; then bao=$BAO; elif command -v bao >/dev/null; then bao=bao; else bao=vault; fi

usage() {
  echo 'Usage: add-issuer.sh NAME read|write MOUNT:PATH...' >&2
  exit 2
}

[ $# -ge 3 ] || usage
name=$1 access=$2
shift 2
case $name in '' | *[!a-z0-9-]*) usage ;; esac
case $access in read | write) ;; *) usage ;; esac
for entry; do
  case $entry in *[!A-Za-z0-9._@+=~/:-]* | +* | *[/:]+*) usage ;; ?*:?*) ;; *) usage ;; esac
done
role=${WORKER_ROLE:-chatelaine-restore}-$name

# `update` stores a new credential. The custom metadata records which credentials the worker has issued. If OpenBao has
# metadata_cas_required, the worker must read the metadata before it can patch it.
for entry; do
  mount=${entry%%:*} path=${entry#*:}
  if [ "$access" = read ]; then
    echo "path \"$mount/data/$path\" { capabilities = [\"read\"] }"
    continue
  fi
  cat <<END
path "$mount/data/$path" {
  capabilities = ["read", "update"]
}
path "$mount/metadata/$path" {
  capabilities       = ["read", "patch"]
  allowed_parameters = { "custom_metadata" = [], "metadata_cas" = [] }
}
END
done | "$bao" policy write "$role" -

"$bao" write "auth/${AUTH_MOUNT:-kubernetes}/role/$role" \
  bound_service_account_names="issuer-$name" bound_service_account_namespaces="${WORKER_NAMESPACE:-chatelaine-worker}" \
  audience=vault token_policies="$role" token_no_default_policy=true token_type=batch token_ttl=2m
