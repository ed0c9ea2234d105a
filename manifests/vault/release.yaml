# Installs a three-node OpenBao cluster with Raft storage on Longhorn. Use it if you don't run Vault yet, then run
# setup.sh.
# After every restart, key holders must unseal each node with the keys from `bao operator init`. To avoid that, see
# auto-unseal.yaml. This release already includes the equivalents of token-reviewer.yaml and server.hcl.
apiVersion: source.toolkit.fluxcd.io/v1
kind: OCIRepository
metadata:
  name: vault
  namespace: security
spec:
  interval: 1h
  url: oci://ghcr.io/openbao/charts/openbao
  ref:
    tag: 0.29.2
  layerSelector:
    mediaType: application/vnd.cncf.helm.chart.content.v1.tar+gzip
    operation: copy
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: vault
  namespace: security
spec:
  interval: 1h
  chartRef:
    kind: OCIRepository
    name: vault
  # A node becomes ready only after someone unseals it.
  install: { disableWait: true }
  upgrade: { disableWait: true }
  values:
    # Names the Services vault, vault-active, vault-standby and vault-internal, and the pods vault-0 to vault-2.
    fullnameOverride: vault
    injector: { enabled: false }
    server:
      # Since OpenBao 2.5, standbys serve reads and may lag behind. Point your stores and the bot at vault-active.
      image: { tag: 2.7.3 }
      # By default, the vault Service also routes to sealed nodes, so requests fail at random while one is sealed. Nodes
      # find each other through vault-internal, which isn't affected by this setting.
      service: { publishNotReadyAddresses: false }
      resources:
        requests: { cpu: 50m, memory: 256Mi }
        limits: { memory: 512Mi }
      dataStorage:
        size: 2Gi
        storageClass: longhorn
        # Includes the volumes in the recurring jobs in ../longhorn.
        labels:
          recurring-job.longhorn.io/source: enabled
          recurring-job-group.longhorn.io/vault: enabled
      ha:
        enabled: true
        replicas: 3
        raft:
          enabled: true
          setNodeId: true
          # The bot adds about 550 MB a month to the audit log. The kubelet rotates it. See docs/init.md#the-audit-log.
          config: |
            ui = true
            listener "tcp" {
              tls_disable     = 1
              address         = "[::]:8200"
              cluster_address = "[::]:8201"
            }
            storage "raft" {
              path = "/openbao/data"
              retry_join { leader_api_addr = "http://vault-0.vault-internal:8200" }
              retry_join { leader_api_addr = "http://vault-1.vault-internal:8200" }
              retry_join { leader_api_addr = "http://vault-2.vault-internal:8200" }
            }
            service_registration "kubernetes" {}
            audit "file" "stdout" {
              options = {
                file_path = "stdout"
              }
            }
