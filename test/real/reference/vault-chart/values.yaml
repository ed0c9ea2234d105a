# ../vault.ts sets the other values.
global: { tlsDisable: true }
server:
  # The label that the active node gives its pod
  activeLabel: vault-active
  service: { publishNotReadyAddresses: true }
