# Enables the audit log. Add this to the server configuration in your OpenBao chart's values.
# On HashiCorp Vault, run `vault audit enable file file_path=stdout` instead.
# The log contains only HMACs of secret values. setup.sh adds the request headers that identify the requester.
# The bot's health checks add about 550 MB a month. The kubelet rotates stdout. If you log to a file, rotate it yourself,
# because a full volume stops Vault. See docs/init.md#the-audit-log.
audit "file" "stdout" {
  options = {
    file_path = "stdout"
  }
}
