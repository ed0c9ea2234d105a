# A sample to make yours: who may do what, where Vault is, which channel hears of alerts. Every value is in
# chart/values.yaml, every key below `config` in docs/configuration.md. Nothing in it is secret.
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
        # Each replica by its own address: the service hides the sealed ones.
        replicas:
          - { name: vault-0, address: http://vault-0.vault-internal.security.svc:8200 }
          - { name: vault-1, address: http://vault-1.vault-internal.security.svc:8200 }
          - { name: vault-2, address: http://vault-2.vault-internal.security.svc:8200 }
      # Put the Slack ids of your own people here.
      groups:
        platform-admins: [U0000000001]
      # What no grant allows is refused.
      grants:
        - { to: [platform-admins], may: [read, rotate, set, sync, policy, inspect, freeze, thaw, snapshot, confirm, propose, lease], namespaces: ['*'] }
        # A team for its own apps: without `paths` it changes only values that nobody else reads.
        # - { to: [media-team], may: [read, rotate, set, sync, propose], namespaces: [media] }
      # Where seals of Vault are told, and who is called when nothing is unsealed. Invite the bot to the channel.
      alerts:
        channel: C0000000001
        mention: [platform-admins]
    # The CronJob that takes snapshots, onto a StorageClass of yours on an NAS or another such place, not Vault's own disks. It has to
    # bind at once (volumeBindingMode: Immediate): Helm waits for the volume. Leave `snapshots` out until you have one.
    snapshots:
      enabled: true
      address: http://vault-active.security.svc:8200
      volume: { storageClassName: snapshots }
