package folderpath

import (
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var example = time.Date(2027, 1, 4, 9, 30, 0, 0, time.UTC)

func TestPathsNameTheirFolders(t *testing.T) {
	for _, c := range []struct {
		path, folder string
		unit         Unit
	}{
		{"dt={yyyy}-{MM}-{dd}/hr={HH}", "dt=2027-01-04/hr=09", Hour},
		{" v2/{yyyy}/{MM}/{dd}/ ", "v2/2027/01/04", Day},
		{"year={yyyy}/month={M}/day={d}/hour={H}", "year=2027/month=1/day=4/hour=9", Hour},
		{"source=web/month={yyyy}{MM}", "source=web/month=202701", Month},
	} {
		template, err := Parse(c.path)
		if err != nil {
			t.Fatalf("%s: %v", c.path, err)
		}
		if got := template.Folder(example); got != c.folder || template.Unit() != c.unit {
			t.Errorf("%s: got %s for each %s, want %s for each %s", c.path, got, template.Unit(), c.folder, c.unit)
		}
	}
}

func TestWrongPathsAreRejected(t *testing.T) {
	for path, want := range map[string]string{
		"":                         "no {yyyy}",
		"dt=%Y-%m-%d":              "no {yyyy}",
		"{yyyy}":                   "no {MM}",
		"{yyyy}-{MM}/{HH}":         "no {dd}",
		"{yyyy}-{mm}-{dd}":         `placeholder "{mm}"`,
		"{yyyy}-{MM}-{dd":          `character "{"`,
		"../{yyyy}-{MM}":           "leads out",
		"a/../../{yyyy}-{MM}":      "leads out",
		`a\{yyyy}-{MM}`:            "character",
		"_tmp/{yyyy}-{MM}":         "skip it",
		"/lake/{yyyy}-{MM}":        "relative",
		"{yyyy}-{M}{d}":            "another number",
		"{yyyy}//{MM}":             "two in a row",
		"dt={yyyy}/DT={MM}":        "twice",
		"={yyyy}-{MM}":             "NAME=VALUE",
		"{yyyy}={MM}":              "after the =",
		strings.Repeat("{MM}", 60): "at most 200",
	} {
		if _, err := Parse(path); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", path, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("dt={yyyy}-{MM}-{dd}/hr={HH}")
	f.Add("{yyyy}/../{MM}")
	f.Add("{{yyyy}}{MM}/")
	f.Fuzz(func(t *testing.T, path string) {
		template, err := Parse(path)
		if err != nil {
			return
		}

		folder := template.Folder(example)
		if !filepath.IsLocal(folder) || filepath.Clean(folder) != folder {
			t.Errorf("%q gives the folder %q", path, folder)
		}
		if again, err := Parse(template.String()); err != nil || again != template {
			t.Errorf("%q is read as %q after it was printed: %v", path, again, err)
		}
		if template.Folder(example.AddDate(0, 1, 0)) == folder || template.Folder(example.AddDate(1, 0, 0)) == folder {
			t.Errorf("%q gives two months one folder", path)
		}
	})
}
