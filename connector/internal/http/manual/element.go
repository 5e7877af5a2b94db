package manual

// The tree of elements in which the console's scripts get a section.

import (
	"encoding/xml"
	"errors"
	"io"
	"slices"
	"strings"
)

// Element is an HTML element or, if it has no Tag, a piece of text.
type Element struct {
	Tag      string    `json:"tag,omitempty"`
	Text     string    `json:"text,omitempty"`
	Href     string    `json:"href,omitempty"`  // of a link
	Start    string    `json:"start,omitempty"` // of a numbered list that does not start at 1
	Children []Element `json:"children,omitempty"`
	id       string    // of a heading
}

func (e Element) isHeading() bool {
	return slices.Contains([]string{"h1", "h2", "h3", "h4", "h5", "h6"}, e.Tag)
}

func (e Element) plainText() string {
	text := e.Text
	for _, child := range e.Children {
		text += child.plainText()
	}
	return text
}

// decode returns the top-level elements of XHTML, without the line breaks between them.
func decode(xhtml string) ([]Element, error) {
	all, err := decodeChildren(xml.NewDecoder(strings.NewReader(xhtml)))
	return slices.DeleteFunc(all, func(e Element) bool { return e.Tag == "" }), err
}

// decodeChildren reads up to the end of the current element, or of the input.
func decodeChildren(d *xml.Decoder) (children []Element, err error) {
	for {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			return children, nil
		} else if err != nil {
			return nil, err
		}
		switch token := token.(type) {
		case xml.EndElement:
			return children, nil
		case xml.CharData:
			children = append(children, Element{Text: string(token)})
		case xml.StartElement:
			e := Element{Tag: token.Name.Local, Href: attribute(token, "href"), Start: attribute(token, "start")}
			e.id = attribute(token, "id")
			if e.Children, err = decodeChildren(d); err != nil {
				return nil, err
			}
			children = append(children, e)
		}
	}
}

func attribute(e xml.StartElement, name string) string {
	for _, a := range e.Attr {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}
