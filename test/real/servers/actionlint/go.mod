// Builds actionlint as a program of this module's dependency; there is no source here.
module chatelaine.dev/servers/actionlint

go 1.27.0

require github.com/rhysd/actionlint v1.7.12
