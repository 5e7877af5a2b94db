package simulation

import (
	"context"
	"net/http"
	"slices"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/store/schema"
)

// Checks the export of the orders with format: parquet. In its time zone, the hour with today's orders
// ends a minute after the start, so that its folder is published and rewritten during the faults.

// rekeyedFolders is its destination once the orders have another primary key.
const rekeyedFolders = "/lake/rekeyed"

// foldersOf returns the destination that a node's definition has for the folders, or "".
func (s *simulation) foldersOf(id string) string {
	exports := s.Nodes[id].Definition.Now().Config.Exports
	if i := slices.IndexFunc(exports, func(e configs.Export) bool { return e.Format == configs.FormatParquet }); i >= 0 {
		return exports[i].To
	}
	return ""
}

// readFoldersDuringFaults wants each marker to be complete, and its files to be readable, whichever
// writers have crashed or hang.
func (s *simulation) readFoldersDuringFaults() {
	// Each rebuild renumbers the columns, and a file has nulls for a column that it lacks.
	anyColumn := []schema.Column{{ID: 2, Name: "id", Type: schema.Type{Kind: schema.Int64}, Nullable: true}}

	for _, to := range []string{"/lake/parquet", rekeyedFolders} {
		folders, err := clustertest.ReadFolders(context.Background(), s.Shared, to, anyColumn)
		if err != nil {
			s.T.Fatal(err)
		}
		for name, f := range folders {
			if f.Marker != nil && (f.Marker.CompleteThrough.Before(f.Marker.PeriodEnd) || len(f.Files) < len(f.Marker.Files)) {
				s.T.Fatalf("%s is not complete, but has the marker %+v", name, f.Marker)
			}
		}
	}
}

// compareFolders wants the folders to have the table's present rows. The changes to old days would wait
// for hours without the request.
func (s *simulation) compareFolders() error {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	if err := s.CallNode("n1", http.MethodPost, "/api/v1/exports", nil, new([]api.Export)); err != nil {
		return err
	}
	return s.CompareFolders(ctx, "n1", ordersTable, s.foldersOf("n1"))
}
