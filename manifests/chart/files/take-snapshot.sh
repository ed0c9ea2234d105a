#!/bin/sh
# Takes a Raft snapshot, verifies it, and then deletes old ones. It fails on any error, so a successful Job means that a
# readable snapshot exists.
#   ADDRESS     the URL of the active node (standbys can't take snapshots)
#   FOLDER      a directory on a volume that is independent of Vault's
#   KEEP_COUNT  the number of recent snapshots to keep, whatever their age
#   KEEP_DAYS   newer snapshots are always kept, so that frequent requests can't push out good ones
#   AUTH_MOUNT  the Kubernetes auth mount in the root namespace (default: kubernetes)
#   BAO         the CLI: bao (default) or vault
#   CLI_FOLDER  a directory for a copy of the CLI, if one is needed
set -eu
umask 077
bao=${BAO:-bao}
jwt=${JWT_FILE:-/var/run/secrets/vault/token}
export BAO_ADDR="$ADDRESS" VAULT_ADDR="$ADDRESS"

# Keep both tokens out of the process list: one is read from a file, the other from the environment.
login() { "$bao" write -field=token "auth/${AUTH_MOUNT:-kubernetes}/login" role="${ROLE:-vault-snapshots}" jwt=@"$jwt"; }
token=$(login) || {
  status=$?
  [ "$status" -eq 126 ] || exit "$status"
  # In some images, such as Vault 2.0.1, the program file asks for IPC_LOCK, so a pod without capabilities can't start
  # it. The CLI doesn't need that capability, and a copy doesn't ask for it.
  cp "$(command -v "$bao")" "${CLI_FOLDER:-/cli}/copy"
  bao=${CLI_FOLDER:-/cli}/copy
  token=$(login)
}
export BAO_TOKEN="$token" VAULT_TOKEN="$token"

# Remove partial files from runs that were killed.
find "$FOLDER" -maxdepth 1 -name '*.partial' -mtime +0 -exec rm -f {} +

# Fail early if the volume is nearly full. Never delete snapshots to make room.
newest=$(find "$FOLDER" -maxdepth 1 -name 'vault-*.snap' | sort | tail -n 1)
if [ -n "$newest" ]; then
  need=$(($(wc -c < "$newest") / 512 + 1))
  free=$(df -Pk "$FOLDER" | awk 'NR == 2 { print $4 }')
  [ "$free" -gt "$need" ] || { echo "the volume has $free KiB left, and a snapshot may need $need" >&2; exit 1; }
fi

name=vault-$(date -u +%Y%m%dT%H%M%SZ)-${HOSTNAME:-manual}-$$.snap
partial=$FOLDER/$name.partial
"$bao" operator raft snapshot save "$partial"

# A snapshot is a tar.gz archive that includes checksums of its contents.
sums=$(tar -xzOf "$partial" SHA256SUMS)
for part in meta.json state.bin; do
  want=$(echo "$sums" | awk -v part="$part" '$2 == part { print $1 }')
  have=$(tar -xzOf "$partial" "$part" | sha256sum | awk '{ print $1 }')
  [ -n "$want" ] && [ "$want" = "$have" ] || { echo "the snapshot is not whole: $part" >&2; exit 1; }
done

# Flush to disk before renaming the file or deleting older snapshots.
sync
mv "$partial" "$FOLDER/$name"
echo "took $name, $(wc -c < "$FOLDER/$name") bytes"

find "$FOLDER" -maxdepth 1 -name 'vault-*.snap' | sort -r | tail -n +"$((KEEP_COUNT + 1))" |
  while read -r old; do
    find "$old" -mtime +"$((KEEP_DAYS - 1))" -exec rm -f {} \; -exec echo "let go of" {} \;
  done
