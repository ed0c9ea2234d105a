// Builds helm as a program of this module's dependency; there is no source here.
module chatelaine.dev/servers/helm

go 1.27.0

require helm.sh/helm/v3 v3.22.1
