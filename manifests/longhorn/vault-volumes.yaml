# Volume snapshots and backups for Vault. They complement Raft snapshots, but don't replace them: each volume is copied
# separately, as if its node had lost power. Use them to roll back a bad upgrade, and Raft snapshots to restore a lost
# cluster.
#
# Before you revert a volume, follow docs/runbooks/revert-volumes.md. Otherwise External Secrets overwrites your Secrets
# with old values, including those that have leaked.
#
# To include a volume, set both of these labels on its claim in the Vault chart's values:
#   recurring-job-group.longhorn.io/vault: enabled
#   recurring-job.longhorn.io/source: enabled
apiVersion: longhorn.io/v1beta2
kind: RecurringJob
metadata:
  name: vault-snapshot
  namespace: longhorn-system
  labels:
    app.kubernetes.io/name: vault
spec:
  name: vault-snapshot
  task: snapshot
  cron: 41 */6 * * *
  # Two days of snapshots. They are stored on the same disks as the volume.
  retain: 8
  # Snapshot one volume at a time, so that only one Vault node is slowed down.
  concurrency: 1
  groups: [vault]
---
# Copies the volumes to Longhorn's backup target, if you have configured one.
apiVersion: longhorn.io/v1beta2
kind: RecurringJob
metadata:
  name: vault-backup
  namespace: longhorn-system
  labels:
    app.kubernetes.io/name: vault
spec:
  name: vault-backup
  task: backup
  cron: 41 3 * * *
  retain: 14
  concurrency: 1
  groups: [vault]
---
# For manual snapshots, such as before an upgrade. Create a VolumeSnapshot that names this class and the claim.
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata:
  name: longhorn-vault
  labels:
    app.kubernetes.io/name: vault
driver: driver.longhorn.io
deletionPolicy: Retain
parameters:
  type: snap
