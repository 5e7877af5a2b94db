package manual

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"testing/fstest"
)

// folder is apart from the names of these tests' pages, so that no check takes them for real ones.
const folder = "docs/"

const guide = `# A guide

## A node's ´disk´

Run ´a <b>´ & wait.

´´´sh
# not a heading
´´´

### Details

3. third

## Links

[here](#details), [there](../other.md#top), [site](https://example.com/a), [*code*](../../main.go), [gone](gone.md),
[script](javascript:alert(1)), [host](//example.com/docs), ![a picture](picture.png) <script>alert(2)</script>

## Details

| a |
|--:|
| 1 |
`

func example() *Manual {
	return New(fstest.MapFS{
		folder + "run/guide.md": {Data: []byte(strings.ReplaceAll(guide, "´", "`"))},
		folder + "other.md":     {Data: []byte("# Top\n")},
		folder + "notes.txt":    {},
		"README.md":             {},
	})
}

func TestSectionEndsAtTheNextHeadingOfItsRank(t *testing.T) {
	for anchor, want := range map[string]string{
		"#a-nodes-disk": "A node's disk: p pre h3 ol",
		"#details":      "Details: ol",
		"#details-1":    "Details: table",
		"":              "A guide: h2 p pre h3 ol h2 p h2 table",
	} {
		section, err := example().Section(folder + "run/guide.md" + anchor)
		got := section.Title + ":"
		for _, e := range section.Body {
			got += " " + e.Tag
		}
		if got != want || err != nil {
			t.Errorf("%q: got %q and %v, want %q", anchor, got, err, want)
		}
	}
}

func TestSectionHasTextWithoutEscapes(t *testing.T) {
	section, err := example().Section(folder + "run/guide.md#a-nodes-disk")
	if err != nil {
		t.Fatal(err)
	}
	if got, want := section.Body[0].plainText(), "Run a <b> & wait."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, _ := json.Marshal(section.Body[3]); !strings.HasPrefix(string(got), `{"tag":"ol","start":"3","children":[`) {
		t.Errorf("got the list %s", got)
	}
}

func TestLinksLeadSomewhereOrAreText(t *testing.T) {
	page, err := example().Page(folder + "run/guide.md")
	if err != nil {
		t.Fatal(err)
	}
	want := `<a href="/` + folder + `run/guide.md#details">here</a>, <a href="/` + folder + `other.md#top">there</a>, ` +
		`<a href="https://example.com/a">site</a>, <em>code</em>, gone,` + "\nscript, host, a picture "
	if !strings.Contains(page.HTML, want) || strings.Contains(page.HTML, "<script") || strings.Contains(page.HTML, "style=") {
		t.Errorf("got %s\nwant %s, and no script or style", page.HTML, want)
	}
}

func TestOnlyPagesAreFound(t *testing.T) {
	for _, name := range []string{"", "README.md", folder, folder + "notes.txt", folder + "../README.md", folder + "other.md#bottom"} {
		if _, err := example().Section(name); !errors.Is(err, ErrNotFound) {
			t.Errorf("%q: got %v", name, err)
		}
	}
	if _, err := New(nil).Page(folder + "other.md"); !errors.Is(err, ErrNotFound) {
		t.Errorf("without a manual: got %v", err)
	}
}
