# The Vault policy for External Secrets: read secrets, and list them for `dataFrom.find`.
path "kv/data/*" {
  capabilities = ["read"]
}
path "kv/metadata/*" {
  capabilities = ["read", "list"]
}
