# Enables auto-unseal with a static key. Add this file to `patches` in the kustomization.yaml that includes
# release.yaml.
# Nobody has to unseal Vault after a restart. In return, anyone who can read Secrets in this namespace, or who has both
# the age key and the Git repository, can decrypt every snapshot and volume. To use an external KMS instead, configure
# `seal "awskms"` or similar.
# If Vault is already initialised, this starts a seal migration: see docs/runbooks/sealed-vault.md#seal-migration.
#
# Create a SOPS-encrypted Secret named `vault-seal` with two keys:
#   key       32 random bytes, under `data`: openssl rand 32 | base64 -w0
#   seal.hcl  seal "static" {
#               current_key_id = "1"
#               current_key    = "file:///openbao/seal/key"
#             }
# `bao operator init` then prints recovery keys, which can't unseal Vault. Keep a copy of the static key outside the
# cluster: you can't restore a snapshot without it.
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: vault
  namespace: security
spec:
  values:
    server:
      extraArgs: -config=/openbao/seal/seal.hcl
      volumes:
        - { name: seal, secret: { secretName: vault-seal, defaultMode: 288 } }
      volumeMounts:
        - { name: seal, mountPath: /openbao/seal, readOnly: true }
