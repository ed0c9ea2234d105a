// Builds main.go here from CloudNativePG's own packages. Some are internal: only a module whose path lies below
// CloudNativePG's may import them.
module github.com/cloudnative-pg/cloudnative-pg/chatelaine

go 1.27.0

require github.com/cloudnative-pg/cloudnative-pg v1.30.2
