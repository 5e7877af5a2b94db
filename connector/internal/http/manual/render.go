package manual

// Markdown to XHTML, with the anchors and links that work on a node.

import (
	"fmt"
	"io/fs"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/renderer/html"
	"github.com/yuin/goldmark/text"
)

// notInAnchor matches what the web pages of repositories omit from a heading's anchor.
var notInAnchor = regexp.MustCompile(`[^a-z0-9_ -]`)

func (m *Manual) render(name string) (*Page, error) {
	source, err := fs.ReadFile(m.files, name)
	if err != nil {
		return nil, err
	}
	// goldmark omits raw HTML. An aligned cell would get a style, which the console's policy forbids.
	tables := extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignNone))
	markdown := goldmark.New(goldmark.WithExtensions(tables), goldmark.WithRendererOptions(html.WithXHTML()))
	document := markdown.Parser().Parse(text.NewReader(source))
	m.adapt(document, name, source)
	var out strings.Builder
	if err := markdown.Renderer().Render(&out, source, document); err != nil {
		return nil, err
	}
	page := &Page{Title: name, HTML: out.String()}
	if page.blocks, err = decode(page.HTML); err != nil {
		return nil, err
	}
	if first := slices.IndexFunc(page.blocks, Element.isHeading); first >= 0 {
		page.Title = page.blocks[first].plainText()
	}

	for _, block := range page.blocks {
		if block.Tag == "h2" {
			page.Outline = append(page.Outline, Link{name + "#" + block.id, block.plainText()})
		}
	}
	return page, nil
}

// adapt sets the anchors of the headings and the targets of the links. A node has neither images
// nor source code, so their text replaces the images and the links to other files.
func (m *Manual) adapt(document ast.Node, name string, source []byte) {
	seen := map[string]int{}
	for _, node := range descendants(document) {
		switch node := node.(type) {
		case *ast.Heading:
			node.SetAttributeString("id", anchorOf(string(node.Lines().Value(source)), seen))
		case *ast.Image:
			replaceByChildren(node)
		case *ast.Link:
			if target, ok := m.resolve(name, string(node.Destination)); ok {
				node.Destination = []byte(target)
			} else {
				replaceByChildren(node)
			}
		}
	}
}

// resolve returns the URL of a link on the named page, and reports whether it leads anywhere.
func (m *Manual) resolve(name, destination string) (string, bool) {
	target, err := (&url.URL{Path: "/" + name}).Parse(destination)
	if err != nil {
		return "", false
	}
	if target.Scheme != "" || target.Host != "" {
		return destination, target.Scheme == "https"
	}
	return target.String(), m.has(strings.TrimPrefix(target.Path, "/"))
}

// anchorOf numbers the repetitions of a heading, which it counts in seen.
func anchorOf(heading string, seen map[string]int) string {
	anchor := strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
	earlier := seen[anchor]
	seen[anchor]++
	if earlier > 0 {
		return fmt.Sprintf("%s-%d", anchor, earlier)
	}
	return anchor
}

// descendants returns a list, so that the caller may change the tree.
func descendants(parent ast.Node) (all []ast.Node) {
	for child := parent.FirstChild(); child != nil; child = child.NextSibling() {
		all = append(all, child)
		all = append(all, descendants(child)...)
	}
	return all
}

func replaceByChildren(node ast.Node) {
	parent := node.Parent()
	for node.HasChildren() {
		parent.InsertBefore(parent, node, node.FirstChild())
	}
	parent.RemoveChild(parent, node)
}
