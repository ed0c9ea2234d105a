# The Vault policy for External Secrets: read secrets, and list them for `dataFrom.find`.
path "kv/data/*" {
  capabilities = ["read"]
}
path "kv/metadata/*" {
  capabilities = ["read", "list"]
}
# A store with the `openBao` provider only becomes Ready if it can read the mount's type and version.
path "sys/mounts/kv" {
  capabilities = ["read"]
}
