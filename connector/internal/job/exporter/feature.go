package exporter

// What scheduled exports add to a node.

import (
	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/access"
	"nyala/connector/internal/cluster/definition"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/http/openapi"
	"nyala/connector/internal/job/duty"
	"nyala/connector/internal/status"
)

// Parts implements feature.Feature.
func (s *Service) Parts() feature.Parts {
	return feature.Parts{
		Routes: s.routes(),
		Jobs:   s.jobs,
		Duties: duty.Source{Schedules: schedules, Results: s.results, Outcomes: s.outcomes},
		Status: status.Source{
			Report: func(out *api.Local) { out.Exports = s.Scheduler.Status() },
			Check:  checkStatus, Failing: s.failing, Events: s.events, NodeMetrics: nodeMetrics, ClusterMetrics: clusterMetrics,
		},
		FollowDefinition: func(d *definition.Running) { s.Scheduler.SetExports(d.Exports) },
	}
}

func (s *Service) routes() []feature.Route {
	return []feature.Route{
		feature.UserRoute(access.Admin, "POST /api/v1/exports", s.postExports, openapi.Operation{
			ID: "runExports", Summary: "Run the configured exports now", Out: []api.Export{},
			Query:   []openapi.Parameter{openapi.Optional("table", "", "Only those of this table.")},
			Details: "It responds when they are done.",
			Event:   "export now",
		}),
		feature.UserRoute(access.Admin, "POST /api/v1/tables/{table}/release-archive", s.postReleaseArchive, openapi.Operation{
			ID: "releaseArchive", Summary: "Stop relying on an archive", Out: openapi.Empty,
			Query: []openapi.Parameter{openapi.Required("location", "", "The archive.")},
			Event: "release an archive of table {table}",
		}),
		feature.PeerRoute("POST /internal/v1/exports/{location}", s.postExportHere),
	}
}

func dutyOf(to string) catalog.DutyID { return catalog.DutyID{Kind: catalog.DutyExport, Subject: to} }

func schedules(config *configs.Config) (all []catalog.Schedule) {
	for _, e := range config.Exports {
		all = append(all, catalog.Schedule{DutyID: dutyOf(e.Location()), Every: e.Every})
	}
	return all
}

func (s *Service) results(add func(catalog.DutyID, float64)) {
	for _, e := range s.Scheduler.Status() {
		if isDelivered(e) {
			add(dutyOf(e.To), e.LagSeconds)
		}
	}
}
