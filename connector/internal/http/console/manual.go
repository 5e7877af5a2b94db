package console

// The manual's pages, and its sections for the scripts.

import (
	"cmp"
	"errors"
	"html/template"
	"net/http"

	"nyala/connector/internal/http/manual"
	"nyala/connector/web"
)

// ServeManualPage responds with the page {page} of the manual, or with its contents.
func ServeManualPage(w http.ResponseWriter, r *http.Request, m *manual.Manual) error {
	page, err := m.Page("docs/" + cmp.Or(r.PathValue("page"), "README.md"))
	if err != nil {
		return manualError(err)
	}
	return render(w, http.StatusOK, "manual.html", struct {
		Title string
		Body  template.HTML
	}{page.Title, template.HTML(page.HTML)})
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
