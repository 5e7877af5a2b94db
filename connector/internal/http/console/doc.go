// Package console serves the web console: its page, its login form, and the files in static. These are
// plain ES modules with JSDoc types and without a build step, and use only documented routes. The
// package has no goroutines.
//
// static/main.js polls the node and draws the screen that the URL's fragment names. A screen is a function
// in static/screens that returns elements. static/dom.js merges those into the page, so that a refresh
// keeps focus, selection and scroll position. No code parses HTML, and the page's policy forbids it.
//
// A problem's runbook is a section of the manual, which package manual provides. static/manual.js
// shows it in place, and its links lead to the pages below /docs.
//
// The routes enforce the rights. The console only avoids requests that would be rejected, because each
// rejection is a line in the audit log.
//
// Rebuild the binary to see a change, and check it with:
//
//	make suite NAME=linters                                     # Biome and tsc
//	make suite NAME=console ARGS="-console.shots /tmp/shots"   # also saves each screen at three widths, light and dark
//
// The tests use the chromium on the PATH, or the program in CHROMIUM. Other browsers are not tested.
package console
