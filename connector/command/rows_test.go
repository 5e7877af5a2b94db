package command

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"nyala/connector/api"
	"nyala/connector/export"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/schema"
)

// A field is widened and renamed between the command's request for the schema and its read.
func TestScanPrintsCellsWithTheSchemaOfTheRead(t *testing.T) {
	geo := schema.StructOf(schema.Column{Name: "x", Type: schema.Type{Kind: schema.Float32}})
	geo.Name = "geo"
	columns, _ := schema.Numbered([]schema.Column{geo}, 0)
	first := &schema.Schema{Version: 1, Columns: columns}
	next := first.Next()
	field := &next.Columns[0].Fields[0]
	next.AlterField(field, schema.Column{Name: "y", Type: schema.Type{Kind: schema.Float64}, Nullable: true})
	rows := batch.NewBuilder(columns, 1)
	rows.Columns[0].AppendBytes(schema.AppendItem(schema.AppendFieldID(nil, field.ID),
		schema.AppendLeaf(nil, field.Type, schema.Value{Float: 0.123456789012})))
	view := rows.View()

	for _, c := range []struct {
		later          *schema.Schema // what the node describes after the read
		version        int            // what it reports for the read
		status         int
		stdout, stderr string
	}{
		{next, 2, exitDone, `{"geo":{"y":0.123456789012}}`, ""},
		{first, 2, exitFailed, "", "table events changed during the read"},
		{first, 1, exitFailed, "", "a field of column geo was widened"}, // as for an export, which keeps its schema
	} {
		described, mux := first, http.NewServeMux()
		mux.HandleFunc("/api/v1/tables/events", func(w http.ResponseWriter, _ *http.Request) {
			(&cluster{t: t}).json(w, api.TableDetail{Name: "events", Schema: export.Schema(described)})
			described = c.later
		})
		mux.HandleFunc("/api/v1/tables/events/rows", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(api.TimestampHeader, "1")
			w.Header().Set(api.SchemaHeader, fmt.Sprint(c.version))
			out := query.NewStreamWriter(w)
			out.Write(&view)
			out.End()
		})
		node := httptest.NewServer(mux)
		nyala(nil, "scan", "events", "--format", "ndjson", "--server", node.Listener.Addr().String()).want(t, c.status, c.stdout, c.stderr)
		node.Close()
	}
}
