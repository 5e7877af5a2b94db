// Package manual renders the pages of the manual for the console, so that a problem's runbook can
// be read on the node that reports it. The Markdown in docs is the only copy of the text: package
// main embeds it, and passes it down.
//
// goldmark renders a page as XHTML, which a browser gets as it is. The console's scripts may not
// parse HTML, so they get a section as a tree of elements, which is decoded from the same XHTML.
//
// The sidebar is taken from the manual's first page, and the search reads the rendered pages, so
// neither needs a build step. docs/moved.txt keeps the addresses of released pages and sections
// working, because older nodes, alert rules and bookmarks still have them.
//
// The package has no goroutines.
package manual
