# ../vault.ts sets the other values.
global: { tlsDisable: true }
server:
  service: { publishNotReadyAddresses: true }
