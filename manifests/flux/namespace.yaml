# Use a dedicated namespace, and don't grant anyone the `edit` role in it. That role can read the bot's tokens and
# signing keys, and change the Leases that store its work.
apiVersion: v1
kind: Namespace
metadata:
  name: chatelaine
  labels:
    app.kubernetes.io/name: chatelaine
    pod-security.kubernetes.io/enforce: restricted
