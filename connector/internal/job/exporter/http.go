package exporter

// Runs scheduled exports on request, and releases archives.

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/internal/job"
	"nyala/connector/internal/progress"
	"nyala/connector/web"
)

// postExports runs the configured exports now. A request cannot name another destination, because
// the node would write there with its own credentials.
func (s *Service) postExports(w http.ResponseWriter, r *http.Request) error {
	values := r.URL.Query()
	if r.ContentLength != 0 {
		return web.BadRequest("the request must have no body: it runs the configured exports, all or those of ?table=NAME")
	}
	var done []api.Export
	var failed []error
	for _, e := range s.Definition.Now().Config.Exports {
		if values.Has("table") && values.Get("table") != e.Table {
			continue
		}
		one, err := s.exportNow(r.Context(), e)
		done = append(done, one)
		if err != nil {
			failed = append(failed, fmt.Errorf("export of %s to %s: %w", e.Table, e.Location(), err))
		}
	}
	if len(failed) > 0 {
		return web.Errorf(http.StatusServiceUnavailable, "export_failed", "%v", errors.Join(failed...))
	}
	if len(done) == 0 {
		return web.Errorf(http.StatusNotFound, "export_not_found",
			"the configuration has no such export: nyala status lists the configured exports")
	}
	return web.WriteJSON(w, done)
}

func (s *Service) exportNow(ctx context.Context, e configs.Export) (done api.Export, err error) {
	if s.writesExport(e) {
		return s.exportHere(ctx, e.Location())
	}
	export := StatusOf(e, s.SharedCluster.Nodes(ctx))
	if export.Node == "" {
		return done, errors.New(export.Reason)
	}
	err = s.Peers.Post(ctx, export.Node, "/internal/v1/exports/"+hex.EncodeToString([]byte(export.To)), &done)
	return done, err
}

func (s *Service) exportHere(ctx context.Context, location string) (done api.Export, err error) {
	var shown job.Progress
	err = s.Runner.Do(ctx, job.Spec{Kind: catalog.JobExport, Subject: location}, &shown, func(ctx context.Context) (err error) {
		done, err = s.Scheduler.ExportNow(progress.With(ctx, &shown.Meter), location)
		return err
	})
	return done, err
}

// postExportHere handles exportNow requests from other nodes.
func (s *Service) postExportHere(w http.ResponseWriter, r *http.Request) error {
	location, err := hex.DecodeString(r.PathValue("location"))
	if err != nil {
		return web.BadRequest("location: %v", err)
	}
	done, err := s.exportHere(r.Context(), string(location))
	if err != nil {
		return web.Errorf(http.StatusServiceUnavailable, "export_failed", "%v", err)
	}
	return web.WriteJSON(w, done)
}

// postReleaseArchive makes a table stop relying on an archive.
func (s *Service) postReleaseArchive(w http.ResponseWriter, r *http.Request) error {
	values := r.URL.Query()
	ctx, cancel := context.WithTimeout(r.Context(), s.System.Timeout())
	defer cancel()
	_, err := s.System.Latest(ctx)
	if err == nil {
		_, err = s.System.Commit(ctx, catalog.ReleaseArchive{Table: r.PathValue("table"), Location: values.Get("location")})
	}
	if _, rejected := errors.AsType[*catalog.RefusedError](err); rejected {
		return system.AsConflict(err)
	} else if err != nil {
		return web.Errorf(http.StatusServiceUnavailable, "catalog_unavailable", "the outcome is unknown: check nyala status: %v", err)
	}
	return web.WriteJSON(w, struct{}{})
}
