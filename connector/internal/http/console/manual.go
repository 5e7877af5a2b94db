package console

// The manual's pages and its search, and its sections for the scripts.

import (
	"cmp"
	"errors"
	"html/template"
	"net/http"
	"slices"
	"strings"

	"nyala/connector/internal/http/manual"
	"nyala/connector/web"
)

// manualView is a page of the manual, or the results of a search, beside the sidebar.
type manualView struct {
	Title    string
	Contents []manual.Part

	Name    string // of the page; empty for a search
	Body    template.HTML
	Outline []manual.Link
	Moved   []manual.Move

	Query   string
	Results []manual.Result
}

// IsIn reports whether a part of the contents has the page that is shown.
func (v manualView) IsIn(part manual.Part) bool {
	return slices.ContainsFunc(part.Pages, func(page manual.Link) bool { return page.Reference == v.Name })
}

// ServeManualPage responds with the page {page} of the manual, or with its contents. With the
// parameter q, it responds with the sections that a search finds.
func ServeManualPage(w http.ResponseWriter, r *http.Request, m *manual.Manual) error {
	if query := strings.TrimSpace(r.URL.Query().Get("q")); query != "" {
		return serveSearch(w, query, m)
	}

	// A browser keeps the anchor through a redirect. It must not remember the redirect, because a
	// node of an older release may serve the same address.
	name := "docs/" + cmp.Or(r.PathValue("page"), "README.md")
	if current := m.Current(name); current != name {
		w.Header().Set("Location", "/"+current)
		w.WriteHeader(http.StatusFound)
		return nil
	}

	page, err := m.Page(name)
	if err != nil {
		return manualError(err)
	}

	view := manualView{Title: page.Title, Name: name, Body: template.HTML(page.HTML), Outline: page.Outline, Moved: m.MovedFrom(name)}
	return renderManual(w, view, m)
}

func serveSearch(w http.ResponseWriter, query string, m *manual.Manual) error {
	results, err := m.Search(query)
	if err != nil {
		return manualError(err)
	}
	return renderManual(w, manualView{Title: "Search", Query: query, Results: results}, m)
}

func renderManual(w http.ResponseWriter, view manualView, m *manual.Manual) (err error) {
	if view.Contents, err = m.Contents(); err != nil {
		return manualError(err)
	}
	return render(w, http.StatusOK, "manual.html", view)
}

// ServeManualSection responds with the section that the parameter name refers to.
func ServeManualSection(w http.ResponseWriter, r *http.Request, m *manual.Manual) error {
	query, err := web.Parameters(r, "name")
	if err != nil {
		return err
	}
	section, err := m.Section(query.Get("name"))
	if err != nil {
		return manualError(err)
	}
	return web.WriteCompactJSON(w, section)
}

func manualError(err error) error {
	if errors.Is(err, manual.ErrNotFound) {
		return web.Errorf(http.StatusNotFound, "not_found", "%v", err)
	}
	if errors.Is(err, manual.ErrLongQuery) {
		return web.BadRequest("%v", err)
	}
	return err
}

// phrase is a part of a sentence. If it has a URL, it is a link.
type phrase struct{ Text, URL string }

// withLinks replaces each reference to the manual by a link with the section's title. A reference
// to a section that this node lacks stays as it is.
func withLinks(sentence string, m *manual.Manual) (phrases []phrase) {
	done := 0
	for _, at := range manual.Reference.FindAllStringIndex(sentence, -1) {
		reference := sentence[at[0]:at[1]]
		if section, err := m.Section(reference); err == nil {
			phrases = append(phrases, phrase{Text: sentence[done:at[0]]}, phrase{Text: section.Title, URL: "/" + reference})
			done = at[1]
		}
	}
	return append(phrases, phrase{Text: sentence[done:]})
}
