// Only downloads the module that has the Argo CD CRDs. Nothing is compiled.
module chatelaine.dev/servers/argo-cd-crds

go 1.25

require github.com/argoproj/argo-cd/v3 v3.4.3
