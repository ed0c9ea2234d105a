# Routes for Chatelaine's alerts. Put them before your other routes, and add the receivers to yours.
# The receivers use Pushover as an example. Any other kind works in the same places.
route:
  routes:
    - matchers: ['job = chatelaine']
      # In a group that already fires, a seal would wait for group_interval.
      group_by: [alertname, incident, step, scope]
      group_wait: 1s
      # A second replica waits 15 seconds, and a third 30. With a shorter interval, they ring again after the recovery.
      group_interval: 35s
      receiver: chatelaine-warnings
      routes:
        - matchers: ['alertname = ChatelaineNotice']
          receiver: chatelaine-notices
        - matchers: ['severity = critical']
          receiver: chatelaine-critical
    # The chart's Prometheus rules, if you use them. The bot can't report its own death.
    - matchers: ['alertname = ChatelaineSilent']
      receiver: chatelaine-critical
    - matchers: ['alertname =~ "Chatelaine(LeakUnresolved|SecretExpiring)"']
      receiver: chatelaine-warnings
    # The other rules repeat the bot's own alerts.
    - matchers: ['alertname =~ "Chatelaine.*"']
      receiver: chatelaine-duplicates
receivers:
  # Pushover's default priority rings every minute for an hour.
  - name: chatelaine-critical
    pushover_configs:
      - { user_key: YOUR_USER_KEY, token: YOUR_TOKEN }
  - name: chatelaine-warnings
    pushover_configs:
      - { user_key: YOUR_USER_KEY, token: YOUR_TOKEN, priority: '0' }
  # A notice ends after an hour, whether or not anyone has acted.
  - name: chatelaine-notices
    pushover_configs:
      - { user_key: YOUR_USER_KEY, token: YOUR_TOKEN, priority: '0', send_resolved: false }
  - name: chatelaine-duplicates
