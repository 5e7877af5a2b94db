package routes

// What the tests of package routes_test need. They take the routes from a running node, because the
// features declare most of them, and so they cannot be in this package.

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"nyala/connector/internal/feature"
	"nyala/connector/internal/http/openapi"
)

const Objects = objects

func Describe(r feature.Route) openapi.Route { return entry(r).describe() }

func WithParameters(r feature.Route) feature.Handler { return entry(r).withParameters() }

func Measure(registry prometheus.Registerer, next http.Handler) http.Handler {
	return newRequestMetrics(registry).measure("/", next)
}
