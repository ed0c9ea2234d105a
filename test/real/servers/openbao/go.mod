// Builds OpenBao as a program of this module's dependencies; there is no source here.
// The main module names the replaced modules by a local folder. These are their newest published versions.
module chatelaine.dev/servers/openbao

go 1.27.0

require github.com/openbao/openbao/v2 v2.7.3

replace (
	github.com/openbao/openbao/api/v2 => github.com/openbao/openbao/api/v2 v2.7.1
	github.com/openbao/openbao/sdk/v2 => github.com/openbao/openbao/sdk/v2 v2.7.1
)
