// kube-router 2.1.0 has known vulnerabilities, so this program must only run in the sandbox of ../pods.
// Requiring External Secrets selects its versions of the Kubernetes libraries, which are then compiled only once.
module chatelaine.dev/servers/network-policies

go 1.27.0

require github.com/cloudnativelabs/kube-router/v2 v2.1.0

require github.com/external-secrets/external-secrets v0.20.4

replace github.com/Masterminds/sprig/v3 => github.com/external-secrets/sprig/v3 v3.3.0
