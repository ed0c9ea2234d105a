#!/bin/sh
# Configures a new Vault or OpenBao for Chatelaine and External Secrets. Set BAO_ADDR or VAULT_ADDR, log in as an admin,
# and run it. It is safe to run again. It uses the `bao` CLI if that is installed, and `vault` otherwise. Set BAO=vault
# to override this.
# It replaces the policies and roles of the bot and the worker. It leaves any other existing mount, policy or role
# alone, and prints what differs or can't be read. To follow your chart values instead of the defaults, use
# `chatelaine init vault`.
#
# If Vault runs outside the cluster, set these. They replace an existing Kubernetes auth configuration.
#   KUBERNETES_HOST       the API server's URL
#   KUBERNETES_CA         the path of its CA certificate
#   REVIEWER_JWT          a token for the ServiceAccount in token-reviewer.yaml
# Optional:
#   BOT_NAMESPACE         the bot's namespace (default: chatelaine)
#   BOT_ACCOUNT           the bot's ServiceAccount (default: chatelaine)
#   WORKER                set to true if the chart has worker.enabled. Its role can read secrets. Afterwards, run
#                         add-issuer.sh for each item of worker.issuers.
#   WORKER_NAMESPACE      the worker's namespace (default: chatelaine-worker)
#   KV_REQUESTS_PER_HOUR  the rate limit for each client address (default: 6000). External Secrets reads every entry
#                         of every ExternalSecret once per refreshInterval. Allow several times that many.
set -eu
cd "$(dirname "$0")"
if [ -n "${BAO:-}" ]; then bao=$BAO; elif command -v bao >/dev/null; then bao=bao; else bao=vault; fi

# A mount that this run has enabled is empty, even if the token can't read it.
new_mount=

# Sets $state to present, absent or unknown. Only an absent path is written, so that an error can't lead to an overwrite.
look_up() {
  state=absent
  case $1 in "$new_mount"/*) return ;; esac
  state=present
  found=$("$bao" read -format=table "$1" 2>&1) && return
  state=absent
  case $found in
    *'No value found'*) return ;;
    *'Code: 403'*) ;;
    *) printf 'Stopped, because %s could not be read:\n%s\n' "$1" "$found" >&2; exit 1 ;;
  esac
  state=unknown
  echo "Skipped $1, because it could not be read. If it is missing, run this script again with a token that can read it."
}

# Takes a path and FIELD=VALUE pairs. If the path exists, it only prints the fields that differ.
create() {
  look_up "$1"
  [ "$state" != absent ] || "$bao" write "$@"
  [ "$state" = present ] || return 0
  path=$1
  shift
  for pair; do
    actual=$(echo "$found" | sed -n "s/^${pair%%=*}  *//p" | tr -d '[]')
    [ "$actual" = "${pair#*=}" ] || echo "Kept $path: ${pair%%=*} is ${actual:-not set}, instead of ${pair#*=}."
  done
}

create_policy() {
  look_up "sys/policies/acl/$1"
  [ "$state" != absent ] || "$bao" policy write "$1" "$1.hcl"
  [ "$state" = present ] || return 0
  [ "$("$bao" policy read "$1" | rules)" = "$(rules <"$1.hcl")" ] || echo "Kept the policy $1, which differs from $1.hcl."
}
rules() { sed '/^ *#/d' | tr -d ' \n'; }

# cas_required rejects any write that doesn't name the version that it replaces.
# Vault permanently drops versions beyond max_versions. An attacker with the bot's token could push out the good
# versions by writing bad ones. A high limit and the quota make that slow.
quota=sys/quotas/rate-limit/kv-data
rate=${KV_REQUESTS_PER_HOUR:-6000}
if ! "$bao" secrets list -format=json | grep -q '"kv/"'; then
  "$bao" secrets enable -path=kv -version=2 kv
  # A new mount rejects requests for a moment.
  for _ in 1 2 3 4 5; do "$bao" read kv/config >/dev/null 2>&1 && break || sleep 1; done
  "$bao" write kv/config cas_required=true max_versions=500
  "$bao" read "$quota" >/dev/null 2>&1 || "$bao" write "$quota" path='kv/data/*' rate="$rate" interval=1h ||
    echo 'Could not create the rate limit quota. You can ignore this if kv/data/* already has one.' >&2
elif versions=$("$bao" read -field=max_versions kv/config 2>/dev/null); then
  [ "$versions" -ge 500 ] ||
    echo "Kept kv/config: it keeps fewer than 500 versions. To raise that: $bao write kv/config max_versions=500"
  [ "$("$bao" read -field=cas_required kv/config)" = true ] ||
    echo "Kept kv/config: check-and-set is optional. If every writer uses it: $bao write kv/config cas_required=true"
  "$bao" read "$quota" >/dev/null 2>&1 ||
    echo "Kept kv/ without the quota kv-data. To add it: $bao write $quota path='kv/data/*' rate=$rate interval=1h"
else
  echo 'Kept the mount kv/, but could not read its settings. Chatelaine needs a KV v2 mount.'
fi

"$bao" policy write chatelaine chatelaine.hcl
create_policy external-secrets
create_policy vault-snapshots

if ! "$bao" auth list -format=json | grep -q '"kubernetes/"'; then
  "$bao" auth enable kubernetes
  new_mount=auth/kubernetes
fi
if [ -n "${REVIEWER_JWT:-}" ]; then
  printf %s "$REVIEWER_JWT" | "$bao" write auth/kubernetes/config kubernetes_host="$KUBERNETES_HOST" \
    kubernetes_ca_cert=@"$KUBERNETES_CA" token_reviewer_jwt=- disable_local_ca_jwt=true
elif [ -n "${KUBERNETES_HOST:-}" ]; then
  "$bao" write auth/kubernetes/config kubernetes_host="$KUBERNETES_HOST"
else
  create auth/kubernetes/config kubernetes_host=https://kubernetes.default.svc
fi

# Bind only this role to the bot's ServiceAccount. The bot could log in to any other role that is bound to it. The
# audience rejects tokens that were issued for another service.
"$bao" write auth/kubernetes/role/chatelaine \
  bound_service_account_names="${BOT_ACCOUNT:-chatelaine}" \
  bound_service_account_namespaces="${BOT_NAMESPACE:-chatelaine}" audience=vault \
  token_policies=chatelaine token_no_default_policy=true token_ttl=15m token_max_ttl=8h
create auth/kubernetes/role/external-secrets \
  bound_service_account_names=external-secrets bound_service_account_namespaces=external-secrets audience=vault \
  token_policies=external-secrets token_ttl=15m token_max_ttl=8h
# A batch token can't be renewed and isn't stored in Vault.
create auth/kubernetes/role/vault-snapshots \
  bound_service_account_names=vault-snapshots bound_service_account_namespaces=vault-snapshots audience=vault \
  token_policies=vault-snapshots token_no_default_policy=true token_type=batch token_ttl=20m
if [ "${WORKER:-}" = true ]; then
  "$bao" policy write chatelaine-restore chatelaine-restore.hcl
  "$bao" write auth/kubernetes/role/chatelaine-restore \
    bound_service_account_names=restore bound_service_account_namespaces="${WORKER_NAMESPACE:-chatelaine-worker}" \
    audience=vault token_policies=chatelaine-restore token_no_default_policy=true token_type=batch token_ttl=2m
fi

# Record the requester and the request ID in the audit log, in plaintext. These headers never contain secret values.
"$bao" write sys/config/auditing/request-headers/X-Chatelaine-Actor hmac=false
"$bao" write sys/config/auditing/request-headers/X-Chatelaine-Request hmac=false
