package tutorial

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"nyala/test/internal/rig"
)

// firstRecipe sets up the example from which the other recipes continue.
const firstRecipe = "recipes/latest"

// isQuery matches a block of a recipe that only reads, if the page shows its output.
var isQuery = regexp.MustCompile(`^(nyala (scan|sql --format|status|dead-letters list)|psql) `)

// TestRecipes follows each page of docs/recipes after the first one. It also follows them all on one
// node, as a reader may, so that no recipe spoils the example for another.
func TestRecipes(t *testing.T) {
	if !hasDuckDB() {
		t.Skip("needs DuckDB and psql: run make suite NAME=application")
	}
	installPrograms(t)
	t.Setenv("TZ", "Pacific/Auckland") // where some of the pages' events are on another date

	later := laterRecipes(t)
	runs := map[string][]string{"all": later}
	for _, page := range later {
		runs[filepath.Base(page)] = []string{page}
	}
	free := rig.FreePorts(t, len(runs)*len(addresses))
	var running sync.WaitGroup // t.Parallel would run only one per core, and they mostly wait
	for name, pages := range runs {
		ports := free[:len(addresses)]
		free = free[len(addresses):]
		running.Go(func() {
			t.Run(name, func(t *testing.T) {
				r := newReader(t, ports, 2*pageTimeout)
				r.followRecipe(firstRecipe)
				for _, page := range pages {
					r.followRecipe(page)
				}
			})
		})
	}
	running.Wait()
}

// laterRecipes lists the directory, so that a new recipe cannot be forgotten.
func laterRecipes(t *testing.T) (pages []string) {
	files, err := os.ReadDir(filepath.Join(*docs, "recipes"))
	rig.Check(t, err)
	for _, file := range files {
		if page := "recipes/" + strings.TrimSuffix(file.Name(), ".md"); page != firstRecipe {
			pages = append(pages, page)
		}
	}
	return pages
}

// followRecipe is stricter than follow, because a recipe also promises that rows are absent: a
// query must print no other lines than those of the page.
func (r *reader) followRecipe(page string) {
	for _, s := range r.read(page) {
		if isQuery.MatchString(s.script) && s.want != "" {
			r.awaitResult(page, s)
			continue
		}
		r.follow([]step{s})

		// A person types the next command after all tables have the records. The table of dead
		// letters is complete only when every connector is.
		if strings.Contains(s.script, "nyala demo produce") {
			r.run("nyala wait nyala.dead_letters --through now\n")
		}
	}
}

// awaitResult repeats a query until its standard output is what the page shows.
func (r *reader) awaitResult(page string, s step) {
	var out, messages strings.Builder
	matches := false
	r.await(func() bool {
		out.Reset()
		messages.Reset()
		query := r.shell(r.ctx, s.script)
		query.Stdout, query.Stderr = &out, &messages
		succeeded := query.Run() == nil
		matches = succeeded && hasLines(out.String(), s.want) && len(normalize(out.String())) == len(normalize(s.want))
		return matches
	})
	if !matches {
		r.Fatalf("%s: %sprinted\n%s%s\nwant exactly the lines\n%s", page, s.script, &out, &messages, s.want)
	}
	r.Logf("%s%s", s.script, &out)
}
