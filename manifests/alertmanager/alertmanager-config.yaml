# The routes of routes.yaml, for the Prometheus Operator. Your Alertmanager's selectors must include this resource.
# The receivers use Pushover as an example, with the keys of a Secret in the same namespace.
apiVersion: monitoring.coreos.com/v1alpha1
kind: AlertmanagerConfig
metadata:
  name: chatelaine
  # By default, the operator only routes the alerts whose label `namespace` has this value.
  # So set this in the bot's values: config.alerts.alertmanager.labels: { namespace: monitoring }
  namespace: monitoring
spec:
  route:
    matchers:
      - { name: job, matchType: '=', value: chatelaine }
    groupBy: [alertname, incident, step, scope]
    groupWait: 1s
    groupInterval: 35s
    receiver: chatelaine-warnings
    routes:
      - matchers:
          - { name: alertname, matchType: '=', value: ChatelaineNotice }
        receiver: chatelaine-notices
      - matchers:
          - { name: severity, matchType: '=', value: critical }
        receiver: chatelaine-critical
  receivers:
    - name: chatelaine-critical
      pushoverConfigs:
        - userKey: { name: pushover, key: user-key }
          token: { name: pushover, key: token }
          sendResolved: true
    - name: chatelaine-warnings
      pushoverConfigs:
        - userKey: { name: pushover, key: user-key }
          token: { name: pushover, key: token }
          priority: '0'
          sendResolved: true
    - name: chatelaine-notices
      pushoverConfigs:
        - userKey: { name: pushover, key: user-key }
          token: { name: pushover, key: token }
          priority: '0'
          sendResolved: false
