#!/bin/sh
# Configures a new Vault or OpenBao for Chatelaine and External Secrets. Set BAO_ADDR or VAULT_ADDR, log in as an admin,
# and run it. It is safe to run again. It uses the `bao` CLI if that is installed, and `vault` otherwise. Set BAO=vault
# to override this.
# Don't run it on a Vault that is already in use: it overwrites the Kubernetes auth configuration, the external-secrets
# role and the settings of the kv mount. Use `chatelaine init vault` instead.
#
# If Vault runs outside the cluster, set:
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

# cas_required rejects any write that doesn't name the version that it replaces.
"$bao" secrets list -format=json | grep -q '"kv/"' || "$bao" secrets enable -path=kv -version=2 kv
"$bao" write kv/config cas_required=true
# Vault permanently drops versions beyond max_versions. An attacker with the bot's token could push out the good
# versions by writing bad ones. A high limit and the quota make that slow. A higher existing limit is kept.
[ "$("$bao" read -field=max_versions kv/config)" -ge 500 ] || "$bao" write kv/config max_versions=500
"$bao" read sys/quotas/rate-limit/kv-data >/dev/null 2>&1 ||
  "$bao" write sys/quotas/rate-limit/kv-data path='kv/data/*' rate="${KV_REQUESTS_PER_HOUR:-6000}" interval=1h ||
  echo 'Could not create the rate limit quota. You can ignore this if kv/data/* already has one.' >&2

"$bao" policy write chatelaine chatelaine.hcl
"$bao" policy write external-secrets external-secrets.hcl
"$bao" policy write vault-snapshots vault-snapshots.hcl

"$bao" auth list -format=json | grep -q '"kubernetes/"' || "$bao" auth enable kubernetes
if [ -n "${REVIEWER_JWT:-}" ]; then
  "$bao" write auth/kubernetes/config kubernetes_host="$KUBERNETES_HOST" kubernetes_ca_cert=@"$KUBERNETES_CA" \
    token_reviewer_jwt="$REVIEWER_JWT" disable_local_ca_jwt=true
else
  "$bao" write auth/kubernetes/config kubernetes_host="${KUBERNETES_HOST:-https://kubernetes.default.svc}"
fi

# Bind only this role to the bot's ServiceAccount. The bot could log in to any other role that is bound to it. The
# audience rejects tokens that were issued for another service.
"$bao" write auth/kubernetes/role/chatelaine \
  bound_service_account_names="${BOT_ACCOUNT:-chatelaine}" \
  bound_service_account_namespaces="${BOT_NAMESPACE:-chatelaine}" audience=vault \
  token_policies=chatelaine token_no_default_policy=true token_ttl=15m token_max_ttl=8h
"$bao" write auth/kubernetes/role/external-secrets \
  bound_service_account_names=external-secrets bound_service_account_namespaces=external-secrets audience=vault \
  token_policies=external-secrets token_ttl=15m token_max_ttl=8h
# A batch token can't be renewed and isn't stored in Vault.
"$bao" write auth/kubernetes/role/vault-snapshots \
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
