package exporter_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/internal/clustertest"
)

func TestGlueIsSetByTheFileAndReportedWithItsRemedy(t *testing.T) {
	// Without a region, a registration fails before it looks for credentials or connects.
	t.Setenv("AWS_REGION", "")
	t.Setenv("AWS_DEFAULT_REGION", "")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	synctest.Test(t, func(t *testing.T) {
		c := exportingNode(t, "to: /lake, catalog: {glue: {database: tracking, endpoint: 'http://127.0.0.1:1'}}")
		c.StartAll()
		defer c.StopAll()
		time.Sleep(2 * time.Minute) // a failure is only a warning at first
		c.AwaitStatusText(false, "catalog Glue database tracking: got the region")

		status := c.Serve(t.Context(), "n1", http.MethodGet, "/api/v1/status", "").Body.String()
		if want := "check the table in AWS Glue"; !strings.Contains(status, want) {
			t.Errorf("got %s, want the remedy %q", status, want)
		}
		c.WantRejection(clustertest.Adding("exports: [{table: events, to: /lake, catalog: {glue: {database: other}}}]"),
			"catalog differs from the node's file")
	})
}
