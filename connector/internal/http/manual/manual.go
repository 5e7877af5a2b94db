package manual

// Finds the pages and sections that references name.

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// ErrNotFound means that the manual has no such page or section, or that the node has no manual.
var ErrNotFound = errors.New("not in this node's manual")

// Reference matches the name of a page or a section in a message, such as
// docs/operate/runbooks.md#a-lost-node.
var Reference = regexp.MustCompile(`\bdocs/[\w/-]+\.md(#[\w-]+)?`)

// Manual renders each page on first use, and keeps it. It is safe for concurrent use.
type Manual struct {
	files fs.FS    // nil if the node has no manual
	pages sync.Map // *Page by name; bounded, because it has only pages that exist

	// Each of these is computed on first use, and never modified.
	moves    func() map[string]string
	contents func() ([]Part, error)
	passages func() ([]passage, error)
}

// Page is a rendered page. It is never modified.
type Page struct {
	Title   string
	HTML    string
	Outline []Link // to its sections of the second rank
	blocks  []Element
}

// Link is a Reference with its title.
type Link struct{ Reference, Title string }

// URL returns the address at which a node serves the link's target.
func (l Link) URL() string { return "/" + l.Reference }

// Section is a heading of a page, and what follows up to the next heading of the same rank.
type Section struct {
	Title string    `json:"title"`
	Body  []Element `json:"body"`
}

// New returns the manual in files, whose names start with "docs/". If files is nil, it has no pages.
func New(files fs.FS) *Manual {
	m := &Manual{files: files}
	m.moves = sync.OnceValue(m.readMoves)
	m.contents = sync.OnceValues(m.readContents)
	m.passages = sync.OnceValues(m.readPassages)
	return m
}

// Page returns the page with a name such as docs/operate/runbooks.md.
func (m *Manual) Page(name string) (*Page, error) {
	if page, ok := m.pages.Load(name); ok {
		return page.(*Page), nil
	}
	if !m.has(name) {
		return nil, fmt.Errorf("page %.100q is %w", name, ErrNotFound)
	}
	page, err := m.render(name)
	if err != nil {
		return nil, fmt.Errorf("manual: page %s: %w", name, err)
	}
	m.pages.Store(name, page)
	return page, nil
}

// Section returns the section that a Reference names, also if it has moved. Without an anchor, that
// is the entire page.
func (m *Manual) Section(reference string) (Section, error) {
	name, anchor, _ := strings.Cut(m.Current(reference), "#")
	page, err := m.Page(name)
	if err != nil {
		return Section{}, err
	}
	start := slices.IndexFunc(page.blocks, func(e Element) bool { return e.isHeading() && (anchor == "" || e.id == anchor) })
	if start < 0 {
		return Section{}, fmt.Errorf("section %.100q is %w", reference, ErrNotFound)
	}
	heading, body := page.blocks[start], page.blocks[start+1:]
	if end := slices.IndexFunc(body, func(e Element) bool { return e.isHeading() && e.Tag <= heading.Tag }); end >= 0 {
		body = body[:end]
	}
	return Section{Title: heading.plainText(), Body: body}, nil
}

func (m *Manual) has(name string) bool {
	if m.files == nil || !strings.HasPrefix(name, "docs/") || path.Ext(name) != ".md" {
		return false
	}
	_, err := fs.Stat(m.files, name)
	return err == nil
}
