# A sample release. Replace the users, the Vault URLs and the alerts channel with your own. See chart/values.yaml for
# all values, and docs/configuration.md for the keys under `config`. This file contains no secrets.
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: chatelaine
spec:
  interval: 1h
  chartRef:
    kind: OCIRepository
    name: chatelaine
  values:
    config:
      vault:
        address: http://vault-active.security.svc:8200
        # List each node, so that the bot can tell which ones are sealed.
        replicas:
          - { name: vault-0, address: http://vault-0.vault-internal.security.svc:8200 }
          - { name: vault-1, address: http://vault-1.vault-internal.security.svc:8200 }
          - { name: vault-2, address: http://vault-2.vault-internal.security.svc:8200 }
      # Slack user IDs.
      groups:
        platform-admins: [U0000000001]
      # Anything that isn't granted is denied.
      grants:
        - { to: [platform-admins], may: [admin], namespaces: ['*'] }
        # A grant for one team. It can only change the values under its `paths`.
        # - { to: [media-team], may: [developer], namespaces: [media], paths: ['media/**'] }
      # The channel for alerts, and the people to mention in them. Invite the bot to the channel.
      alerts:
        channel: C0000000001
        mention: [platform-admins]
      # Optional: the people who hold unseal keys. Add this section only together with `snapshots`.
      # recovery: { shareHolders: [platform-admins] }
    # Takes Raft snapshots with a CronJob. Use a StorageClass that is independent of Vault's disks, such as a NAS. It
    # needs `volumeBindingMode: Immediate`, because Helm waits for the volume. Leave `snapshots` out until you have one.
    snapshots:
      enabled: true
      address: http://vault-active.security.svc:8200
      volume: { storageClassName: snapshots }
