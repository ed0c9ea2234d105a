# The Vault policy for the snapshot CronJob. It can take a snapshot, but not restore one. A snapshot contains every
# secret in encrypted form, and can be decrypted only with the unseal keys.
path "sys/storage/raft/snapshot" {
  capabilities = ["read"]
}
