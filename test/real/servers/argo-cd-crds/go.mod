// Only downloads the module that has the Argo CD CRDs. Nothing is compiled.
module chatelaine.dev/servers/argo-cd-crds

go 1.27.0

require github.com/argoproj/argo-cd/v3 v3.4.3
