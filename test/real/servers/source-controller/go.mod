// Builds Flux's source-controller. A dependency's replacements don't reach the module that uses it, so they are repeated.
module chatelaine.dev/servers/source-controller

go 1.27.0

require github.com/fluxcd/source-controller v1.10.3

replace github.com/opencontainers/go-digest => github.com/opencontainers/go-digest v1.0.1-0.20220411205349-bde1400a84be
