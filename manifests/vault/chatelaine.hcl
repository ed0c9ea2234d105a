# The bot's Vault policy. It can't read a secret or replace a whole one.
# The bot can overwrite any key under these paths, so narrow them to the secrets that it should manage.

# `create` writes a new path. `patch` changes some keys of an existing secret without reading the others. There is no
# `read`, no `delete`, and no `update` (which would replace a whole secret).
path "kv/data/*" {
  capabilities = ["create", "patch"]
}

# Version history and non-secret details, such as the owner and who wrote each version. Only custom_metadata can be
# changed, because lowering max_versions would drop old versions. OpenBao needs metadata_cas if metadata_cas_required is
# set. There is no `create`: if a path had metadata but no version, writing its first value would need `update`.
path "kv/metadata/*" {
  capabilities       = ["read", "list", "patch"]
  allowed_parameters = { "custom_metadata" = [], "metadata_cas" = [] }
}

# A secret's key names, without their values.
path "kv/subkeys/*" {
  capabilities = ["read"]
}

# How many versions the mount keeps, so that the bot can warn if a write would destroy the old value. Optional.
path "kv/config" {
  capabilities = ["read"]
}

# Soft-deletes versions, for example after an approved removal. A person with access to `kv/undelete` can restore them.
# The bot can't undelete or destroy versions.
path "kv/delete/*" {
  capabilities = ["update"]
}

# Static database roles: see when a password was last rotated, and rotate it. The bot can't read the password, which is
# under `database/static-creds`.
path "database/static-roles/+" {
  capabilities = ["read"]
}
path "database/rotate-role/+" {
  capabilities = ["update"]
}

# Dynamic database roles: see how long their credentials last. The bot can't read `database/creds`.
path "database/roles/+" {
  capabilities = ["read"]
}

# `/secret lease`: check whether a person's access was approved, and when it expires. These are lookups only, so the bot
# can't grant access or log in. Vault requires `sudo` to list logins, but the list contains only lease IDs.
path "auth/lease/+/+/role/+" {
  capabilities = ["read"]
}
path "auth/lease/+/+/role/+/secret-id/lookup" {
  capabilities = ["update"]
}
path "sys/leases/lookup/auth/lease/*" {
  capabilities = ["list", "sudo"]
}
path "sys/leases/lookup" {
  capabilities       = ["update"]
  allowed_parameters = { "lease_id" = ["auth/lease/*"] }
}

# Lets `/vault doctor` find missing and excessive permissions. It covers only the bot's own token. If a renewal
# fails, the bot also asks for a wrapped response here, to test Vault's storage.
path "sys/capabilities-self" {
  capabilities = ["update"]
}

# Lets `/vault status` show the Raft peers, their voting status and their lag. Optional.
path "sys/storage/raft/autopilot/state" {
  capabilities = ["read"]
}

# Lets the bot manage its own token. Its role omits the `default` policy, which grants more than it needs.
path "auth/token/lookup-self" {
  capabilities = ["read"]
}
path "auth/token/renew-self" {
  capabilities = ["update"]
}
path "auth/token/revoke-self" {
  capabilities = ["update"]
}
