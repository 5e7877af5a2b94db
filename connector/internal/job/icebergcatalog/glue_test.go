package icebergcatalog

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"nyala/configs"
	"nyala/connector/export/place"
	"nyala/store/vfs"
)

// glueSite is an export in memory, and its Glue.
type glueSite struct {
	*mockGlue
	place  place.Place
	env    map[string]string
	fields string // of the schema of the next commits, in JSON
}

func withGlue(t *testing.T, test func(t *testing.T, s *glueSite)) {
	synctest.Test(t, func(t *testing.T) {
		s := &glueSite{mockGlue: &mockGlue{t: t},
			fields: `{"id":1,"name":"id","required":true,"type":"long"},{"id":2,"name":"url","required":false,"type":"string"}`,
			env: map[string]string{"AWS_ACCESS_KEY_ID": glueAccessKey, "AWS_SECRET_ACCESS_KEY": glueSecretKey,
				"AWS_SESSION_TOKEN": glueToken, "AWS_EC2_METADATA_DISABLED": "true"}}
		s.emptyAt("/lake/events")
		test(t, s)
	})
}

func envOf(values map[string]string) func(string) (string, bool) {
	return func(name string) (string, bool) { return values[name], values[name] != "" }
}

func (s *glueSite) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// emptyAt makes an empty folder the export's location.
func (s *glueSite) emptyAt(location string) {
	p, err := place.Open(location, place.Options{FS: vfs.NewMem()})
	s.check(err)
	s.place = p
}

// commit stores a commit whose snapshot has its number as the id.
func (s *glueSite) commit(number int64) Commit {
	text := fmt.Appendf(nil, `{"table-uuid":"u","location":%q,"properties":{},"current-snapshot-id":%d,"current-schema-id":0,
		"schemas":[{"type":"struct","schema-id":0,"fields":[%s]}]}`, s.place.URI(""), number, s.fields)
	s.check(s.place.Put(s.t.Context(), fmt.Sprintf("metadata/v%d.metadata.json", number), text))
	return Commit{Table: "events", Place: s.place, Number: number, Metadata: text}
}

func (s *glueSite) register(c Commit) error {
	to := configs.Catalog{Glue: configs.Glue{Database: "tracking", Region: "eu-west-1", Endpoint: "http://127.0.0.1:1"}}
	return Register(s.t.Context(), to, place.Options{Env: envOf(s.env), Dial: s.dial}, c)
}

// export commits and registers, and checks that the table then shows that commit.
func (s *glueSite) export(number int64) {
	s.t.Helper()
	s.check(s.register(s.commit(number)))
	if got := s.file(glueCurrent).Snapshot; got != number {
		s.t.Fatalf("the table shows commit %d, want %d", got, number)
	}
}

// file reads the metadata file that a parameter of the table names. It must be in the catalog's folder.
func (s *glueSite) file(parameter string) *metadata {
	s.t.Helper()
	uri := fmt.Sprint(s.parameters()[parameter])
	name, found := strings.CutPrefix(uri, s.place.URI("catalog")+"/")
	if !found {
		s.t.Fatalf("the table's %s is %s", parameter, uri)
	}
	text, err := place.Read(s.t.Context(), s.place, Dir+name)
	s.check(err)
	m, err := parseMetadata(text)
	s.check(err)
	return m
}

func (s *glueSite) catalogFiles() []string {
	names, err := s.place.List(s.t.Context(), Dir)
	s.check(err)
	return names
}

const enginesFile = "00002-0a1b2c3d-0000-4000-8000-000000000000.gz.metadata.json"

// alter does what an engine's ALTER TABLE does: it writes a changed file, and points the table at it.
func (s *glueSite) alter(change func(m *metadata)) {
	m := s.file(glueCurrent)
	change(m)
	var text bytes.Buffer
	compressed := gzip.NewWriter(&text)
	s.check(json.NewEncoder(compressed).Encode(m))
	s.check(compressed.Close())
	s.check(s.place.Put(s.t.Context(), Dir+enginesFile, text.Bytes()))
	s.parameters()[glueCurrent] = m.Properties["write.metadata.path"] + "/" + enginesFile
	s.version++
}

func (s *glueSite) wantError(err error, parts ...string) {
	s.t.Helper()
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(err), part) {
			s.t.Errorf("got the error %v, want one with %q", err, part)
		}
	}
}

func TestGlueGetsAnIcebergTable(t *testing.T) {
	withGlue(t, func(t *testing.T, s *glueSite) {
		first := s.commit(1)
		s.check(s.register(first))
		if got := strings.Join(s.actions, " "); got != "GetTable CreateTable CreateDatabase CreateTable" {
			t.Errorf("got the actions %s", got)
		}
		s.file(glueCurrent)
		for number := range int64(4) {
			s.export(2 + number)
		}

		var want map[string]any
		s.check(json.Unmarshal(fmt.Appendf(nil, `{"Name": "events", "TableType": "EXTERNAL_TABLE",
			"Parameters": {"table_type": "ICEBERG", "metadata_location": %q, "previous_metadata_location": %q},
			"StorageDescriptor": {"Location": %q, "Columns": [
				{"Name": "id", "Type": "bigint",
					"Parameters": {"iceberg.field.id": "1", "iceberg.field.optional": "false", "iceberg.field.current": "true"}},
				{"Name": "url", "Type": "string",
					"Parameters": {"iceberg.field.id": "2", "iceberg.field.optional": "true", "iceberg.field.current": "true"}}]}}`,
			s.parameters()[glueCurrent], s.parameters()[gluePrevious], s.place.URI("")), &want))
		if !reflect.DeepEqual(s.table, want) {
			t.Errorf("got the table %v, want %v", s.table, want)
		}
		if files := s.catalogFiles(); s.file(gluePrevious).Snapshot != 4 || len(files) != 2 {
			t.Errorf("got the files %v, want those of the commits 4 and 5", files)
		}
	})
}

func TestGlueKeepsWhatTheOwnerHasSet(t *testing.T) {
	withGlue(t, func(t *testing.T, s *glueSite) {
		s.export(1)
		settings := map[string]any{"Description": "clicks", "Owner": "ann", "Retention": 7.0, "LastAccessTime": 1.7e9,
			"LastAnalyzedTime": 1.8e9, "PartitionKeys": []any{}}
		for field, value := range settings {
			s.table[field] = value
		}
		s.parameters()["team"] = "web"
		s.storage()["InputFormat"] = "a format"
		s.column(1)["Comment"] = "the page"
		s.column(1)["Parameters"].(map[string]any)["pii"] = "yes"

		// The owner's ALTER TABLE comes between the read and the update. The export renames url, and reuses that name.
		s.before("UpdateTable", func() {
			s.alter(func(m *metadata) {
				m.Properties["comment"] = "from an engine"
				fieldsOfStruct(m.currentSchema())[0]["doc"] = "the\nkey"
			})
		})
		s.fields = strings.Replace(s.fields, "url", "page", 1) + `,{"id":3,"name":"url","required":false,"type":"string"}`
		s.export(2)
		s.export(3)
		s.export(4)

		for field, want := range settings {
			if !reflect.DeepEqual(s.table[field], want) {
				t.Errorf("%s is %v, want %v", field, s.table[field], want)
			}
		}
		m := s.file(glueCurrent)
		got := fmt.Sprintf("%q", []any{s.parameters()["team"], s.storage()["InputFormat"], s.column(0)["Comment"], s.column(1)["Comment"],
			s.column(1)["Parameters"].(map[string]any)["pii"], m.Properties["comment"], fieldsOfStruct(m.currentSchema())[0]["doc"]})
		if want := `["web" "a format" "the key" "the page" "yes" "from an engine" "the\nkey"]`; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		if comment := s.column(2)["Comment"]; comment != nil {
			t.Errorf("the new column has the comment %v", comment)
		}
		if files := s.catalogFiles(); len(files) != 2 {
			t.Errorf("got the files %v, want two", files)
		}
	})
}

func TestGlueFollowsAnExportThatStartsOver(t *testing.T) {
	withGlue(t, func(t *testing.T, s *glueSite) {
		s.export(9)
		s.column(1)["Comment"] = "the page"
		s.emptyAt("/lake/events")
		s.fields = `{"id":1,"name":"URL","required":true,"type":"string"}`
		s.export(1)
		if got := s.column(0)["Comment"]; got != "the page" {
			t.Errorf("the column has the comment %v", got)
		}
	})
}

func TestGlueNeverReturnsToAnEarlierCommit(t *testing.T) {
	withGlue(t, func(t *testing.T, s *glueSite) {
		s.export(9)

		// Another node commits and registers while the update of this node is on its way.
		s.before("UpdateTable", func() {
			uri, err := s.commit(11).writeCopy(t.Context(), nil)
			s.check(err)
			s.parameters()[glueCurrent] = uri
			s.version++
		})
		s.wantError(s.register(s.commit(10)), "later commit v11")
		if got := s.file(glueCurrent).Snapshot; got != 11 {
			t.Errorf("the table shows commit %d", got)
		}
	})
}

func TestGlueLeavesOtherTablesAlone(t *testing.T) {
	for name, c := range map[string]struct {
		change func(s *glueSite)
		want   string
	}{
		"elsewhere": {func(s *glueSite) { s.emptyAt("/lake/event") }, "is another one, at "},
		"of Hive":   {func(s *glueSite) { delete(s.parameters(), glueTableType) }, "is not an Iceberg table"},
		"a link":    {func(s *glueSite) { s.table["TargetTable"] = map[string]any{"Name": "a"} }, "is not an Iceberg table"},
	} {
		t.Run(name, func(t *testing.T) {
			withGlue(t, func(t *testing.T, s *glueSite) {
				s.export(1)
				c.change(s)
				files := s.catalogFiles()

				commit := s.commit(2)
				s.wantError(s.register(commit), c.want, "aws glue delete-table --database-name tracking --name events ")
				commit.OnlyIfRegistered = true
				s.check(s.register(commit))
				if s.version != 1 || !slices.Equal(s.catalogFiles(), files) {
					t.Errorf("got version %d and the files %v", s.version, s.catalogFiles())
				}
			})
		})
	}
}

func TestGlueRefreshesAFormerArchiveOnlyIfItIsRegistered(t *testing.T) {
	withGlue(t, func(t *testing.T, s *glueSite) {
		refresh := func(number int64) {
			commit := s.commit(number)
			commit.OnlyIfRegistered = true
			s.check(s.register(commit))
		}
		refresh(1)
		if s.table != nil {
			t.Error("it has created the table")
		}
		s.export(2)
		refresh(3)
		if got := s.file(glueCurrent).Snapshot; got != 3 {
			t.Errorf("the table shows commit %d", got)
		}
	})
}

func TestGlueRejectsTheSecondTableWithOneName(t *testing.T) {
	withGlue(t, func(t *testing.T, s *glueSite) {
		first := s.commit(1)
		first.Table = "Page-Views"
		s.check(s.register(first))

		s.emptyAt("/lake/page_views")
		second := s.commit(1)
		second.Table = "page_views"
		s.wantError(s.register(second), "its table page_views is another one")
	})
}

func TestGlueRetriesTemporaryFailures(t *testing.T) {
	withGlue(t, func(t *testing.T, s *glueSite) {
		number := int64(0)
		export := func() {
			number++
			s.export(number)
			if files := s.catalogFiles(); len(files) > 2 || s.version != int(number) {
				t.Errorf("after commit %d, got version %d and the files %v", number, s.version, files)
			}
		}
		loseResponse := func(action string, w http.ResponseWriter, serve func(http.ResponseWriter)) {
			if action != "GetTable" {
				w = httptest.NewRecorder()
			}
			serve(w)
		}

		s.before("CreateDatabase", func() { s.hasDatabase, s.intercept = true, loseResponse })
		export()
		export()
		s.file(gluePrevious)
		for _, action := range []string{"GetTable", "UpdateTable"} {
			s.fail(action, glueRetries, func(w http.ResponseWriter) { rejectInGlue(w, "ThrottlingException", "Rate exceeded") })
			export()
			s.fail(action, 1, func(w http.ResponseWriter) { http.Error(w, "from a proxy", http.StatusBadGateway) })
			export()
		}

		s.before("UpdateTable", func() { s.table = nil }) // the owner deletes it
		export()
	})
}

func TestGlueFailuresLeaveFewFiles(t *testing.T) {
	for _, code := range []string{"AccessDeniedException", "ThrottlingException"} {
		withGlue(t, func(t *testing.T, s *glueSite) {
			s.export(1)
			s.export(2)
			s.check(s.place.Put(t.Context(), Dir+enginesFile, nil)) // of an ALTER TABLE in progress
			s.fail("UpdateTable", 1000, func(w http.ResponseWriter) { rejectInGlue(w, code, "No.") })
			for _, number := range []int64{3, 4, 5, 5, 5} {
				s.wantError(s.register(s.commit(number)), "catalog Glue database tracking: UpdateTable answers "+code, glueRemedies[code])
			}

			s.file(glueCurrent)
			s.file(gluePrevious)
			if files := s.catalogFiles(); len(files) != 4 || !slices.Contains(files, enginesFile) {
				t.Errorf("got the files %v, want the two of the table, that of the engine, and the last copy", files)
			}
		})
	}
}

func TestGlueErrorsHaveRemediesAndNoSecrets(t *testing.T) {
	respondWith := func(status int, body string) func(*glueSite) {
		return func(s *glueSite) {
			s.fail("GetTable", 1, func(w http.ResponseWriter) {
				w.Header().Set("Location", "http://127.0.0.1:1/other")
				w.WriteHeader(status)
				io.WriteString(w, body)
			})
		}
	}
	for _, c := range []struct {
		prepare  func(s *glueSite)
		want     string
		requests int
	}{
		{func(s *glueSite) { s.env["AWS_SECRET_ACCESS_KEY"] += "2" }, "token:[token]): check the secret key", 1},
		{func(s *glueSite) { s.env = map[string]string{"AWS_EC2_METADATA_DISABLED": "true"} }, "no AWS credentials found", 0},
		{respondWith(http.StatusTemporaryRedirect, "moved"), "answers 307 (no message from http://127.0.0.1:1): check the endpoint", 1},
		{respondWith(http.StatusOK, "<html>"), "is not that of Glue", 1},
		{respondWith(http.StatusOK, "{}"), "is not that of Glue", 1},
		{func(s *glueSite) {
			s.check(s.place.Put(s.t.Context(), Dir+s.catalogFiles()[0], []byte("{")))
		}, "is damaged: delete that file", 1},
	} {
		withGlue(t, func(t *testing.T, s *glueSite) {
			s.export(1)
			s.actions = nil
			c.prepare(s)
			err := s.register(s.commit(2))
			s.wantError(err, c.want)
			if text := fmt.Sprint(err); strings.Contains(text, glueToken) || strings.Contains(text, glueSecretKey) {
				t.Errorf("%s has a secret", text)
			}
			if len(s.actions) != c.requests {
				t.Errorf("%s: got the requests %v, want %d", c.want, s.actions, c.requests)
			}
		})
	}
}

func TestGlueRegionAndEndpointHaveDefaults(t *testing.T) {
	all := map[string]string{"AWS_REGION": "env-1", "AWS_DEFAULT_REGION": "default-1", "AWS_ENDPOINT_URL_GLUE": "http://glue",
		"AWS_ENDPOINT_URL": "http://all"}
	for _, c := range []struct {
		glue configs.Glue
		s3   string
		env  map[string]string
		want string
	}{
		{configs.Glue{Region: "own-1", Endpoint: "http://own"}, "s3-1", all, "own-1 http://own"},
		{configs.Glue{}, "s3-1", all, "s3-1 http://glue"},
		{configs.Glue{}, "", all, "env-1 http://glue"},
		{configs.Glue{}, "", map[string]string{"AWS_DEFAULT_REGION": "last-1", "AWS_ENDPOINT_URL": "http://all/"}, "last-1 http://all"},
		{configs.Glue{}, "eu-west-1", nil, "https://glue.eu-west-1.amazonaws.com "},
		{configs.Glue{}, "cn-north-1", nil, "https://glue.cn-north-1.amazonaws.com.cn "},
		{configs.Glue{}, "eusc-de-east-1", nil, "https://glue.eusc-de-east-1.amazonaws.eu "},
		{configs.Glue{}, "", nil, "set region in catalog.glue"},
		{configs.Glue{}, "example.com", nil, "set region in catalog.glue"},
		{configs.Glue{}, "s3-1", map[string]string{"AWS_ENDPOINT_URL": "http://me:hunter2@all"}, "set endpoint in catalog.glue"},
	} {
		region, endpoint, err := locateGlue(c.glue, place.Options{S3: configs.S3{Region: c.s3}, Env: envOf(c.env)})
		if got := fmt.Sprintln(region, endpoint, err); !strings.Contains(got, c.want) || strings.Contains(got, "hunter2") {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestGlueColumnsHaveHiveTypesWithinTheLimits(t *testing.T) {
	wide := strings.Repeat(`{"name":"abcdefghij","type":"int"},`, 9000) + `{"name":"z","type":"int"}`
	for _, c := range []struct{ field, want string }{
		{`"type":"timestamptz"`, "timestamp "},
		{`"type":"uuid"`, "string "},
		{`"type":{"type":"list","element":{"type":"map","key":"string","value":{"type":"struct","fields":[
			{"name":"a","type":"decimal(10, 2)"},{"name":"b","type":"long"}]}}}`, "array<map<string,struct<a:decimal(10,2),b:bigint>>> "},
		{`"type":{"type":"struct","fields":[` + wide + `]}`, "string "},
		{`"type":"date","doc":"` + strings.Repeat("é", 300) + `"`, "date " + strings.Repeat("é", 255)},
		{`"type":"date","doc":"` + strings.Repeat("🦌", 300) + `"`, "date " + strings.Repeat("🦌", 127)},
	} {
		var field map[string]any
		if err := json.Unmarshal([]byte(`{"id":1,"name":"a",`+c.field+"}"), &field); err != nil {
			t.Fatal(err)
		}
		if got := (glueColumn{}).describing(field); got.Type+" "+got.Comment != c.want {
			t.Errorf("got %.100s %s, want %s", got.Type, got.Comment, c.want)
		}
	}
}
