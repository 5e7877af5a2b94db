package exporter

// Notes on how an export joins the folders of the ETL that it replaces. They do not make the cluster
// unhealthy, because that ETL may still be writing, or may have rules that Nyala does not know.

import (
	"cmp"
	"fmt"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/status"
	"nyala/ingest/decode"
)

const takeoverRunbook = "docs/query/etl.md#if-the-status-has-a-note"

func noteTakeover(s *status.Builder, wanted configs.Export, e api.Export) {
	if e.Last == nil || e.Last.Folders == nil {
		return
	}
	note := status.Finding{Of: status.OfTable(e.Table), Severity: api.SeverityOK, Runbook: takeoverRunbook}
	zone := cmp.Or(wanted.TimeZone, "UTC")

	switch gap, shift := e.Last.Folders.Gap, e.Last.Folders.Shift; {
	case shift != nil:
		note.Text = fmt.Sprintf("export of %s to %s may have the wrong time_zone, %s: the earlier folder %s has rows that the export "+
			"would write to %s. So readers may lack rows, or find them twice", e.Table, e.To, zone, shift.Folder, shift.RowsBelongIn)
		note.Remedy = "compare time_zone with that of your ETL"
	case gap != nil:
		note.Text = fmt.Sprintf("export of %s to %s leaves a gap: at its last run, the folders from %s up to its start had no marker",
			e.Table, e.To, gap.Folder)
		if gap.Rows > 0 {
			note.Text += fmt.Sprintf(", so readers lack %d of the table's rows", gap.Rows)
		}
		note.Remedy = "if your ETL will not write them, " + gapRemedy(gap, zone)
	default:
		return
	}

	note.Cause = status.Cause{Kind: status.CauseOther, Subject: note.Text}
	s.Report(note)
}

// gapRemedy shows the start in the time zone of the folders' names.
func gapRemedy(gap *api.ExportGap, zone string) string {
	start := time.UnixMicro(int64(gap.Start)).UTC()
	if local, err := decode.LoadZone(zone); err == nil {
		start = start.In(local)
	}

	remedy := "set start to " + start.Format(time.RFC3339)
	if gap.Unfinished {
		return "move the unfinished folder " + gap.Folder + " away, and " + remedy
	}
	return remedy
}
