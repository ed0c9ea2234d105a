# ../vault.ts sets the other values.
server:
  service: { publishNotReadyAddresses: true }
