package manual

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"unicode/utf8"
)

// The expected page must be among the first five results, which fit on a screen.
func TestSearchFindsWhatReadersAskFor(t *testing.T) {
	m := New(repository)
	for query, want := range map[string]string{
		"lost quorum":                         "docs/operate/runbooks.md#a-lost-quorum",
		"DEAD ROWS ARE OVERDUE":               "docs/operate/delete.md#when-dead-rows-are-overdue",
		"how do I replay dead letters?":       "docs/ingest/bad-records.md",
		"the disk is full":                    "docs/operate/troubleshooting.md#full-disks",
		"erasing a person":                    "docs/operate/purge.md",
		"latest reading of each device":       "docs/recipes/latest.md",
		"_SUCCESS":                            "docs/query/folders.md",
		"start_from":                          "docs/reference/configuration.md",
		"grafana":                             "docs/query/dashboards.md#grafana",
		"nyala_sql_fast_path_fallbacks_total": "docs/reference/metrics.md",
	} {
		results, err := m.Search(query)
		if err != nil {
			t.Fatal(err)
		}

		var first []string
		for _, r := range results[:min(5, len(results))] {
			first = append(first, r.Reference)
		}
		if !slices.ContainsFunc(first, func(reference string) bool { return strings.HasPrefix(reference, want) }) {
			t.Errorf("%q: got %v first, want %s", query, first, want)
		}
	}
}

func TestContentsHaveEveryPageOnce(t *testing.T) {
	parts, err := New(repository).Contents()
	if err != nil {
		t.Fatal(err)
	}

	got := []string{indexPage}
	for _, part := range parts {
		for _, page := range part.Pages {
			got = append(got, page.Reference)
			if page.Title == page.Reference {
				t.Errorf("%s has no title", page.Reference)
			}
		}
	}

	want := filesBelow(t, "docs", ".md")
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("got %v\nwant %v", got, want)
	}
}

func manualWith(text string) *Manual {
	return New(fstest.MapFS{
		indexPage:       {Data: []byte("# Manual\n## Part\n[a](a.md)\n")},
		folder + "a.md": {Data: []byte("# Page\n" + text)},
	})
}

func TestSearchMatchesTheStartsOfWords(t *testing.T) {
	m := manualWith("A Rebuild copies `start_from`, in Zürich.")
	for query, isFound := range map[string]bool{
		"rebuilding": true, "COPIES": true, "start_from": true, "zürich": true, "how do I rebuild?": true,
		"build": false, "the": false, "?!": false, "rebuild hbase kerberos": false,
	} {
		if results, err := m.Search(query); err != nil || (len(results) > 0) != isFound {
			t.Errorf("%q: got %v, %v", query, results, err)
		}
	}
}

func FuzzSearch(f *testing.F) {
	f.Add("disks", strings.Repeat("é ", 100)+"A full disk. "+strings.Repeat("İ", 300))
	f.Add("\xff a_", "## _\n`\xff`")
	f.Fuzz(func(t *testing.T, query, text string) {
		results, _ := manualWith(text).Search(query)
		for _, r := range results {
			for _, fragment := range r.Excerpt {
				if !utf8.ValidString(fragment.Text) {
					t.Errorf("the excerpt cuts a character: %q", fragment.Text)
				}
			}
		}
	})
}
