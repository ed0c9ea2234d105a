# The worker's Vault policy. Unlike the bot's, it can read secrets, so narrow the path to those that it should restore.

# `read` gets an earlier version, and `update` writes it as the new one. The worker can't list paths, create a path,
# change metadata, or delete, undelete or destroy a version.
path "kv/data/*" {
  capabilities = ["read", "update"]
}
