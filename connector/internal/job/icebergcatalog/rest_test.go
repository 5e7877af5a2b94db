package icebergcatalog

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"nyala/connector/export/place"
	"nyala/connector/iceberg"
	"nyala/connector/internal/job/icebergcatalog/catalogtest"
)

func TestRESTCatalogFollowsTheExport(t *testing.T) {
	eachRESTCatalog(t, func(s *restSite) {
		for range 4 {
			table := s.advance()
			if last := table.Snapshots[len(table.Snapshots)-1]; last.TimeMillis != s.clock.UnixMilli() {
				s.Errorf("got the time %d, want that of the export", last.TimeMillis)
			}
		}

		// The catalog misses two commits with a schema each, and then more commits than the export keeps.
		for _, missed := range []int{2, 5} {
			for i := range missed {
				s.addColumn(fmt.Sprint("c", missed, i))
				s.commit()
			}
			s.advance()
		}

		s.export.Snapshots = nil // as after a purge
		s.advance()
		if own, misplaced := s.catalogFiles(Dir), s.catalogFiles(metadataDir); len(own) > 4 || len(misplaced) != 0 {
			s.Errorf("got the files %v and %v, want only the last two, a checksum and a rejected copy", own, misplaced)
		}

		s.reject(http.StatusForbidden, "no change is needed", ofKind("register", "overwrite", "commit"))
		s.check(s.register(s.newest))
	})
}

func TestRESTOwnerKeepsPropertiesAndComments(t *testing.T) {
	eachRESTCatalog(t, func(s *restSite) {
		s.export.Properties["configured"] = "by the export"
		s.export.Properties[iceberg.PropertiesKey] = `["configured"]`
		s.advance()
		s.ownerSets("comment", "page views")
		s.ownerSets("configured", "by the owner")
		s.ownerComments("in euros")

		for _, change := range []func(){
			func() {},
			func() { s.addColumn("url") },
			func() { delete(s.export.Properties, "configured"); delete(s.export.Properties, iceberg.PropertiesKey) },
			s.newColumns,
		} {
			change()
			table := s.advance()
			got := []string{table.Properties["comment"], table.SchemaByID(table.Schema).Fields[2].Comment, table.Properties["configured"]}
			if want := []string{"page views", "in euros", s.export.Properties["configured"]}; !slices.Equal(got, want) {
				s.Fatalf("got %q, want %q", got, want)
			}
		}
	})
}

func TestRESTOwnerCommitsDuringARegistration(t *testing.T) {
	s := newRESTSite(t, false)
	s.advance()
	s.addColumn("url")
	s.before("commit", func() { s.ownerComments("in euros") })
	if table := s.advance(); table.SchemaByID(table.Schema).Fields[2].Comment != "in euros" {
		t.Error("the comment is lost")
	}

	// This commit meets all requirements, but makes the snapshot too old.
	s = newRESTSite(t, false)
	s.advance()
	s.before("commit", func() { s.ownerSets("comment", "page views") })
	if table := s.advance(); table.Properties["comment"] != "page views" {
		t.Error("the property is lost")
	}
}

func TestRESTOwnersChangesOfTheRowsAreUndone(t *testing.T) {
	eachRESTCatalog(t, func(s *restSite) {
		setMain := func(id int64) object {
			return object{"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": id}
		}
		s.advance()
		table := s.advance()

		s.ownerCommits(setMain(table.Snapshots[0].ID))
		s.check(s.register(s.newest))
		table = s.wantExport()

		// The owner's snapshots take the next two sequence numbers.
		for i := range int64(2) {
			own := table.Snapshots[1]
			own.ID, own.Sequence, own.TimeMillis = 7+i, own.Sequence+1+i, table.UpdatedMillis+1
			s.ownerCommits(object{"action": "add-snapshot", "snapshot": own}, setMain(own.ID))
		}
		s.advance()

		byPrice := object{"source-id": 3, "transform": "identity", "direction": "asc", "null-order": "nulls-last"}
		s.ownerCommits(object{"action": "add-sort-order", "sort-order": object{"order-id": 1, "fields": []object{byPrice}}},
			object{"action": "set-default-sort-order", "sort-order-id": 1})
		s.newColumns()
		s.advance()

		s.ownerCommits(object{"action": "remove-snapshots", "snapshot-ids": []int64{s.export.Snapshot}})
		s.advance()
	})
}

func TestRESTSpecsKeepTheirIDs(t *testing.T) {
	eachRESTCatalog(t, func(s *restSite) {
		s.advance()
		s.partition(1)
		s.advance()

		// The catalog does not see the specs 3, 5 and 6.
		for _, id := range []int{2, 4, 0, 7} {
			s.newColumns()
			s.partition(id)
			if table := s.advance(); len(table.Specs) != len(s.export.Specs) {
				s.Errorf("got the specs %v, want %v", table.Specs, s.export.Specs)
			}
		}
	})
}

func TestRESTOwnersSpecTakesTheID(t *testing.T) {
	s := newRESTSite(t, false)
	s.advance()
	spec := catalogtest.Spec{ID: 1, Fields: []catalogtest.SpecField{{Name: "id", Transform: "identity", Source: 1, ID: 1001}}}
	s.ownerCommits(object{"action": "add-spec", "spec": spec}, object{"action": "set-default-spec", "spec-id": 1})
	s.partition(1)

	s.reject(http.StatusBadRequest, "unknown", func(r *restRequest) bool { return strings.Contains(r.body, "remove-partition-specs") })
	s.wantError(s.register(s.commit()), "cannot get the id 1", keepFiles)
	s.intercept.Store(nil)
	s.advance()
}

func TestRESTCatalogRejectsTheOptionalUpdates(t *testing.T) {
	for _, unknown := range []string{"remove-partition-specs", metadataPathKey} {
		s := newRESTSite(t, false)
		s.reject(http.StatusBadRequest, "unknown", func(r *restRequest) bool { return strings.Contains(r.body, unknown) })
		for id := range 3 {
			s.newColumns()
			s.partition(1 + id)
			s.advance()
		}
	}
}

func TestRESTOwnerChoosesTheFolder(t *testing.T) {
	s := newRESTSite(t, false)
	s.advance()
	s.ownerSets(metadataPathKey, s.export.Location+"/theirs")
	s.advance()
	if file, _ := s.load(); !strings.HasPrefix(file, "theirs/") {
		t.Errorf("got the file %s", file)
	}
}

func TestRESTRegistrationOfAnOldRelease(t *testing.T) {
	eachRESTCatalog(t, func(s *restSite) {
		s.export.Properties["write.metadata.delete-after-commit.enabled"] = "true"
		s.export.Properties["write.metadata.previous-versions-max"] = "1"
		s.advance()
		s.asOwner(http.MethodDelete, "tables/events?purgeRequested=false", nil)
		s.remove(Dir)
		s.asOwner(http.MethodPost, "register", object{"name": "events", "metadata-location": s.export.Location + "/" + s.versionName()})

		// A commit would put the newest version into the catalog's log, from where the next one deletes it.
		s.check(s.register(s.newest))
		s.ownerSets("comment", "page views")
		s.wantExport()

		// Release 0.6.0 registered copies, but stored them among the commits.
		file, _ := s.load()
		content, err := place.Read(s.Context(), s.place, file)
		s.check(err)
		old := metadataDir + fmt.Sprintf("%08d-nyala-0123456789abcdef.metadata.json", s.newest.Number)
		s.check(s.place.Put(s.Context(), old, content))
		s.asOwner(http.MethodDelete, "tables/events?purgeRequested=false", nil)
		s.asOwner(http.MethodPost, "register", object{"name": "events", "metadata-location": s.export.Location + "/" + old})

		for range 2 {
			s.advance()
			if file, _ := s.load(); !strings.HasPrefix(file, Dir) {
				s.Errorf("got the file %s, want one in %s", file, Dir)
			}
		}
		if left := s.catalogFiles(metadataDir); len(left) > 0 {
			s.Errorf("the files %v are left", left)
		}
	})
}

func TestRESTResponsesAreLost(t *testing.T) {
	eachRESTCatalog(t, func(s *restSite) {
		s.intercept.Store(new(func(w http.ResponseWriter, r *restRequest) {
			response := httptest.NewRecorder()
			s.catalog.ServeHTTP(response, r.Request)
			if r.Method == http.MethodPost && response.Code == http.StatusOK {
				panic(http.ErrAbortHandler)
			}
			w.WriteHeader(response.Code)
			w.Write(response.Body.Bytes())
		}))
		s.advance()
		s.advance()
	})
}

func TestRESTStalledWriterDoesNotMoveTheTableBack(t *testing.T) {
	eachRESTCatalog(t, func(s *restSite) {
		s.advance()
		for _, kind := range []string{"load", "overwrite", "commit"} {
			stalled := s.commit()
			s.before(kind, func() { s.advance() })
			s.check(s.register(stalled))
			s.wantExport()
		}
	})

	// The stalled writer's copy still exists, so its overwrite succeeds.
	s := newRESTSite(t, true)
	s.advance()
	stalled := s.commit()
	s.before("overwrite", func() {
		uri, err := s.commit().writeCopy(t.Context(), nil)
		s.check(err)
		s.asOwner(http.MethodPost, "register", object{"name": "events", "metadata-location": uri, "overwrite": true})
	})
	s.check(s.register(stalled))
	s.wantExport()
}

func TestRESTExportStartsOver(t *testing.T) {
	eachRESTCatalog(t, func(s *restSite) {
		s.advance()
		former := s.newest
		s.advance()
		s.remove(metadataDir, Dir)
		s.wantError(s.register(former), "has lost all commits")

		s.mayDrop = true
		s.begin()
		s.advance()

		s.mayDrop = false
		s.check(s.register(former))
		s.wantExport()
	})
}

func TestRESTFormerTableIsStillReadable(t *testing.T) {
	eachRESTCatalog(t, func(s *restSite) {
		s.advance()
		s.ownerSets(metadataPathKey, s.export.Location+"/catalog")
		s.ownerSets("comment", "page views")
		s.remove(metadataDir)
		s.begin()

		// A catalog that is merely failing keeps its table.
		s.reject(http.StatusServiceUnavailable, "busy", ofKind("overwrite"))
		s.wantError(s.register(s.commit()), "busy")

		s.mayDrop = true
		s.intercept.Store(nil)
		if table := s.advance(); table.Properties["comment"] != "page views" {
			s.Error("the property is lost")
		}
	})
}

func TestRESTAnotherNodeReplacesTheTableFirst(t *testing.T) {
	s := newRESTSite(t, false)
	s.advance()
	s.remove(metadataDir)
	s.begin()
	s.commit()
	s.before("overwrite", func() {
		uri, err := s.newest.writeCopy(t.Context(), nil)
		s.check(err)
		s.asOwner(http.MethodDelete, "tables/events?purgeRequested=false", nil)
		s.asOwner(http.MethodPost, "register", object{"name": "events", "metadata-location": uri})
	})
	s.check(s.register(s.newest))
	s.wantExport()
}

func TestRESTFailedLoadDropsNothing(t *testing.T) {
	s := newRESTSite(t, false)
	s.advance()
	file, _ := s.load()
	for _, message := range []string{
		"the metastore is down",
		"cannot reach " + s.export.Location + "/" + file,
		"cannot find file:/other" + s.place.URI("catalog/gone.metadata.json"),
	} {
		s.reject(http.StatusInternalServerError, message, ofKind("load"))
		s.wantError(s.register(s.commit()), message)
	}
}

func TestRESTFailuresLoseNoCommitAndLeaveFewCopies(t *testing.T) {
	eachRESTCatalog(t, func(s *restSite) {
		s.intercept.Store(new(func(w http.ResponseWriter, r *restRequest) {
			if r.kind == "register" || (r.kind == "other" && r.body != "") {
				http.Error(w, fmt.Sprintf(`{"error":{"message":"%s is forbidden"}}`, r.kind), http.StatusForbidden)
			} else {
				s.catalog.ServeHTTP(w, r.Request)
			}
		}))
		s.wantError(s.register(s.commit()), "namespace cannot be created", "other is forbidden", "register is forbidden")
		s.intercept.Store(nil)
		s.advance()

		s.reject(http.StatusInternalServerError, "read-only\nfile system", ofKind("overwrite", "commit"))
		for range 5 {
			s.wantError(s.register(s.commit()), "read-only file system", "write to "+s.export.Location+"/catalog/")
		}
		if _, table := s.load(); table.Sequence != 2 || len(s.catalogFiles(Dir)) != 2 {
			s.Errorf("got commit %d and the files %v, want the registered and the last copy", table.Sequence, s.catalogFiles(Dir))
		}
	})
}

func TestRESTCopyThatACrashHasInterruptedIsRemoved(t *testing.T) {
	s := newRESTSite(t, false)
	s.advance()
	const earlier, later = "00000001-nyala-0123456789abcdef.metadata.json", "00000099-nyala-0123456789abcdef.metadata.json"
	for _, name := range []string{earlier, later} {
		_, err := s.place.Create(t.Context(), Dir+name)
		s.check(err)
	}

	// The later one belongs to a node that has taken the export over.
	s.advance()
	names, err := s.place.List(t.Context(), Dir)
	s.check(err)
	if got := fmt.Sprint(names); strings.Contains(got, earlier) || !strings.Contains(got, later) {
		t.Errorf("got %s, want only the later upload", got)
	}
}

func TestRESTFileOfAnUnfinishedCommitStays(t *testing.T) {
	s := newRESTSite(t, false)
	s.advance()
	const name = Dir + "00002-00000000-0000-0000-0000-000000000000.metadata.json"
	s.check(s.place.Put(t.Context(), name, nil))
	s.check(s.register(s.newest))
	_, err := place.Read(t.Context(), s.place, name)
	s.check(err)
}

func TestRESTRegistrationEndsIfTheTableNeverAgrees(t *testing.T) {
	s := newRESTSite(t, false)
	s.advance()
	s.reject(http.StatusOK, "", ofKind("commit"))
	s.wantError(s.register(s.commit()), "still differs")
	s.reject(http.StatusConflict, "locked", ofKind("commit"))
	s.wantError(s.register(s.commit()), "locked")
}

func TestRESTOtherTablesAreNotTouched(t *testing.T) {
	eachRESTCatalog(t, func(s *restSite) {
		changes := ofKind("register", "overwrite", "commit")
		s.reject(http.StatusForbidden, "no change is expected", changes)
		s.newest.OnlyIfRegistered = true
		s.check(s.register(s.commit()))

		s.intercept.Store(nil)
		s.newest.OnlyIfRegistered = false
		s.advance()
		s.newest.OnlyIfRegistered = true
		s.advance()

		// A copy of the export's files has the same UUID.
		var err error
		s.place, err = place.Open(s.place.URI("moved"), place.Options{FS: s.disk})
		s.check(err)
		s.newest.Place = s.place
		s.export.Location += "/moved"
		s.reject(http.StatusForbidden, "no change is expected", changes)
		s.check(s.register(s.commit()))
		s.newest.OnlyIfRegistered = false
		s.wantError(s.register(s.commit()), "is another one", "tables/events"+keepFiles)
	})
}
