# Prometheus alerting rules. Their metrics exist only if the bot's configuration has an `alerts` section.
# The chart fills in NAMESPACE and the base URL of the runbooks.
- alert: ChatelaineVaultNotServing
  expr: max(chatelaine_vault_serving) == 0
  for: 1m
  labels:
    severity: critical
  annotations:
    summary: Vault is unavailable
    description: >-
      No Vault node is active. Running apps keep their current secrets, but pods that need a new Secret can't start.
      Run `/vault status` in Slack to see whether the nodes are sealed, unreachable or without a leader, and what to do.
    runbook_url: sealed-vault.md
- alert: ChatelaineVaultFailing
  expr: max by (vault, cause) (chatelaine_vault_failing) == 1
  for: 1m
  labels:
    severity: critical
  annotations:
    summary: 'Vault {{ $labels.vault }} has an active node, but does not work: {{ $labels.cause }}'
    description: >-
      Vault fails the bot's requests or its login. Running apps keep their current secrets.
      Run `/vault status` in Slack to see the likely cause.
    runbook_url: failing-vault.md
- alert: ChatelaineVaultCertificateExpiring
  expr: max(chatelaine_delivery_problems{problem="certificate-expiring"}) > 0
  for: 15m
  labels:
    severity: warning
  annotations:
    summary: Vault's TLS certificate expires soon
    description: >-
      Clients can't connect once it has expired.
      Run `/vault status` in Slack to see the date.
    runbook_url: failing-vault.md
- alert: ChatelaineSyncStopped
  expr: max by (problem) (chatelaine_delivery_problems{problem!="certificate-expiring"}) > 0
  for: 5m
  labels:
    severity: warning
  annotations:
    summary: 'External Secrets is not delivering values: {{ $labels.problem }}'
    description: >-
      Secrets keep their current values, and their ExternalSecrets may still be Ready.
      Run `/vault status` in Slack to see what is broken.
    runbook_url: failing-secrets.md
- alert: ChatelaineVaultReplicaSealed
  expr: max by (replica) (chatelaine_vault_replica_sealed) == 1 and on () max(chatelaine_vault_serving) == 1
  for: 5m
  labels:
    severity: warning
  annotations:
    summary: 'Vault node {{ $labels.replica }} is sealed'
    description: >-
      Vault is still available, but has less redundancy.
      Run `/vault unseal` in Slack to see how to unseal the node.
    runbook_url: sealed-vault.md
- alert: ChatelaineExternalSecretsFailing
  expr: max(chatelaine_externalsecrets_failing) > 0 and on () max(chatelaine_vault_serving) == 1
  for: 15m
  labels:
    severity: warning
  annotations:
    summary: 'Failing ExternalSecrets: {{ $value }}'
    description: >-
      Vault is available, but some ExternalSecrets can't sync. Their Secrets keep their current values.
      Run `/secret list --failing` in Slack, or `kubectl get externalsecrets -A`, to see which ones are failing.
    runbook_url: failing-secrets.md
- alert: ChatelaineOtherVaultNotServing
  expr: max by (vault) (chatelaine_other_vault_serving) == 0
  for: 1m
  labels:
    severity: critical
  annotations:
    summary: 'Vault {{ $labels.vault }} is unavailable'
    description: >-
      No node of this Vault is active. Running apps keep their current secrets, but pods that need a new Secret can't start.
      Run `/vault status` in Slack to see whether the nodes are sealed, unreachable or without a leader, and what to do.
    runbook_url: sealed-vault.md
- alert: ChatelaineOtherVaultReplicaSealed
  expr: >-
    max by (vault, replica) (chatelaine_other_vault_replica_sealed) == 1
    and on (vault) max by (vault) (chatelaine_other_vault_serving) == 1
  for: 5m
  labels:
    severity: warning
  annotations:
    summary: 'Node {{ $labels.replica }} is sealed in Vault {{ $labels.vault }}'
    description: >-
      This Vault is still available, but has less redundancy.
      Run `/vault unseal` in Slack to see how to unseal the node.
    runbook_url: sealed-vault.md
- alert: ChatelaineClusterUnavailable
  expr: max by (cluster_name) (chatelaine_cluster_available) == 0
  for: 10m
  labels:
    severity: warning
  annotations:
    summary: 'Cluster {{ $labels.cluster_name }} is unavailable'
    description: >-
      No bot pod can watch this cluster, so changes can't be verified there and its failing ExternalSecrets aren't reported.
      Run `/vault doctor` in Slack to see why.
    runbook_url: unavailable-cluster.md
- alert: ChatelaineSnapshotsMissing
  expr: max(chatelaine_snapshots_missing) == 1
  for: 15m
  labels:
    severity: warning
  annotations:
    summary: Vault snapshots have stopped
    description: >-
      Changes since the last successful snapshot can't be restored if the cluster is lost.
      Run `/vault snapshot` in Slack to take a snapshot or see why it fails.
    runbook_url: missing-snapshots.md
- alert: ChatelaineSecretExpiring
  expr: min(chatelaine_next_expiry_timestamp_seconds) - time() < 7 * 86400
  for: 15m
  labels:
    severity: warning
  annotations:
    summary: A secret expires within a week, or has expired
    description: >-
      Apps that use the value will fail once it has expired.
      Run `/secret todo` in Slack to see which value to replace.
    runbook_url: expiring-or-leaked-value.md
- alert: ChatelaineLeakUnresolved
  expr: max(chatelaine_todo_items{kind="leaked"}) > 0
  for: 1h
  labels:
    severity: warning
  annotations:
    summary: 'Leaked values that are still in use or not revoked: {{ $value }}'
    description: >-
      Whoever has a leaked value can use it until it is revoked or replaced.
      Run `/secret todo --kind leaked` in Slack to see what is left to do.
    runbook_url: expiring-or-leaked-value.md
# The bot can't report this problem itself.
- alert: ChatelaineSilent
  expr: (max(chatelaine_leader) or vector(0)) == 0 or max(chatelaine_alert_routes) == 0
  for: 5m
  labels:
    severity: critical
  annotations:
    summary: Chatelaine can't send alerts
    description: >-
      No bot pod is the leader, or the leader can use neither Slack nor Alertmanager. If Vault is sealed, the bot will send no alert.
      Run `kubectl logs -n NAMESPACE -l app.kubernetes.io/name=chatelaine --tail=-1 | grep -E 'not ready|degraded'` to see why.
    runbook_url: silent-bot.md
