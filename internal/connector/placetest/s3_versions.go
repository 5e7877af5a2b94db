package placetest

// The versions of a bucket's objects.

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
)

// version is one that was written, or a delete marker if data is nil.
type version struct {
	id   string
	data []byte
}

// EnableVersioning keeps the versions of all objects from now on. The existing objects get the id null.
func (s *S3) EnableVersioning() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.versions = map[string][]version{}
	for key, data := range s.mu.objects {
		s.mu.versions[key] = []version{{"null", data}}
	}
}

// addVersionLocked does nothing without versioning.
func (s *S3) addVersionLocked(w http.ResponseWriter, key string, data []byte) {
	if s.mu.versions != nil {
		s.mu.lastID++
		s.mu.versions[key] = append(s.mu.versions[key], version{fmt.Sprint(s.mu.lastID), data})
		s.describeVersionLocked(w, key)
	}
}

// describeVersionLocked adds the headers of a key's newest version to a response.
func (s *S3) describeVersionLocked(w http.ResponseWriter, key string) {
	if all := s.mu.versions[key]; len(all) > 0 {
		newest := all[len(all)-1]
		w.Header().Set("X-Amz-Version-Id", newest.id)
		w.Header().Set("X-Amz-Delete-Marker", fmt.Sprint(newest.data == nil))
	}
}

// deleteLocked deletes a version, or the object if id is "".
func (s *S3) deleteLocked(w http.ResponseWriter, key, id string) {
	delete(s.mu.objects, key)
	if id == "" {
		s.addVersionLocked(w, key, nil)
	} else if left := slices.DeleteFunc(s.mu.versions[key], func(v version) bool { return v.id == id }); len(left) == 0 {
		delete(s.mu.versions, key)
	} else {
		s.mu.versions[key] = left
		if newest := left[len(left)-1]; newest.data != nil {
			s.mu.objects[key] = newest.data
		}
	}
	w.WriteHeader(http.StatusNoContent)
}

func (s *S3) listVersionsLocked(w io.Writer, prefix string, shallow bool) {
	fmt.Fprint(w, "<ListVersionsResult>")
	for _, key := range slices.Sorted(maps.Keys(s.mu.versions)) {
		if rest, matches := strings.CutPrefix(key, prefix); !matches || (shallow && strings.Contains(rest, "/")) {
			continue
		}
		for i, v := range slices.Backward(s.mu.versions[key]) {
			kind := "Version"
			if v.data == nil {
				kind = "DeleteMarker"
			}
			fmt.Fprintf(w, "<%s><Key>%s</Key><VersionId>%s</VersionId><IsLatest>%t</IsLatest><Size>%d</Size></%[1]s>",
				kind, xmlText(key), v.id, i == len(s.mu.versions[key])-1, len(v.data))
		}
	}
	fmt.Fprint(w, "</ListVersionsResult>")
}
