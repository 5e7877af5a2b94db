package manual

// The parts of the manual and their pages, for the sidebar.

import (
	"fmt"
	"io/fs"
	"strings"
)

// indexPage links to every page, under a heading for each part.
const indexPage = "docs/README.md"

// Part is a group of pages, such as the recipes.
type Part struct {
	Title string
	Pages []Link
}

// Contents returns the parts of the manual. Each page is in the part where its first link is.
func (m *Manual) Contents() ([]Part, error) { return m.contents() }

func (m *Manual) readContents() (parts []Part, _ error) {
	index, err := m.Page(indexPage)
	if err != nil {
		return nil, err
	}

	listed := map[string]bool{indexPage: true}
	for _, block := range index.blocks {
		if block.Tag == "h2" {
			parts = append(parts, Part{Title: block.plainText()})
		}
		if len(parts) == 0 {
			continue // the introduction repeats some links
		}

		part := &parts[len(parts)-1]
		for _, name := range block.linkedPages() {
			if listed[name] {
				continue
			}
			listed[name] = true

			title, err := m.titleOf(name)
			if err != nil {
				return nil, err
			}
			part.Pages = append(part.Pages, Link{Reference: name, Title: title})
		}
	}
	return parts, nil
}

// titleOf reads a page's first heading. It does not call Page, because a node would then keep all
// pages in memory as soon as someone had opened one.
func (m *Manual) titleOf(name string) (string, error) {
	source, err := fs.ReadFile(m.files, name)
	if err != nil {
		return "", fmt.Errorf("manual: %w", err)
	}

	for line := range strings.Lines(string(source)) {
		if title, ok := strings.CutPrefix(line, "# "); ok {
			return strings.TrimSpace(strings.ReplaceAll(title, "`", "")), nil
		}
	}
	return name, nil
}

// linkedPages returns the names of the pages to which the links in an element lead.
func (e Element) linkedPages() (names []string) {
	if reference, isLocal := strings.CutPrefix(e.Href, "/"); isLocal {
		name, _, _ := strings.Cut(reference, "#")
		names = append(names, name)
	}
	for _, child := range e.Children {
		names = append(names, child.linkedPages()...)
	}
	return names
}
