# Enables the audit log. Add this to the server configuration in your OpenBao chart's values.
# On HashiCorp Vault, run `vault audit enable file file_path=stdout` instead.
# The log contains only HMACs of secret values. setup.sh adds the request headers that identify the requester.
audit "file" "stdout" {
  options = {
    file_path = "stdout"
  }
}
