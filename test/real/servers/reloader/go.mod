// Builds Reloader. Requiring helm-controller selects its versions of the Kubernetes libraries, which are then compiled only once.
module chatelaine.dev/servers/reloader

go 1.27.0

require (
	github.com/fluxcd/helm-controller v1.7.3
	github.com/stakater/Reloader v1.4.25
)
