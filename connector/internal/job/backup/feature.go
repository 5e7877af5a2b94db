package backup

// What backups add to a node.

import (
	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/access"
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
		Loops:  []feature.Loop{{From: feature.Joined, Run: s.expirePins}},
		Duties: duty.Source{Schedules: schedules, Results: s.results},
		Status: status.Source{
			Report: func(out *api.Local) {
				out.Backups, out.Notes = s.written(), append(out.Notes, s.pins.notes(s.System.Catalog.Snapshot())...)
			},
			Check: checkStatus, Failing: s.failing, NodeMetrics: s.nodeMetrics, ClusterMetrics: clusterMetrics,
		},
	}
}

func (s *Service) routes() []feature.Route {
	return []feature.Route{
		feature.UserRoute(access.Admin, "POST /api/v1/backups", s.ServeCreate, openapi.Operation{
			ID: "createBackup", Summary: "Take a backup", Out: openapi.Content{openapi.NDJSON: []api.BackupEvent{}},
			Query: []openapi.Parameter{
				openapi.Optional("to", "", "A directory, or a URL of S3 or WebHDFS. The default is that of the only scheduled backup."),
			},
			Event: "take a backup",
		}),
		feature.PeerRoute("POST "+PinsPath+"{run}/{tablet}/{generation}", s.ServePin),
		feature.PeerRoute("POST "+PinsPath+"{run}/{tablet}/release", s.ServeRelease),
		feature.PeerRoute("GET "+PinsPath+"{run}/{tablet}/{hash}", s.ServePinned),
	}
}

func dutyOf(to string) catalog.DutyID { return catalog.DutyID{Kind: catalog.DutyBackup, Subject: to} }

func schedules(config *configs.Config) (all []catalog.Schedule) {
	for _, b := range config.Backups {
		all = append(all, catalog.Schedule{DutyID: dutyOf(b.To), Every: b.Every})
	}
	return all
}

func (s *Service) results(add func(catalog.DutyID, float64)) {
	for _, b := range s.written() {
		if b.Last != "" {
			add(dutyOf(b.To), b.AgeSeconds)
		}
	}
}
