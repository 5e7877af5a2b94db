// Package console serves the web console: its page, its login form, and the files in static. These are
// plain ES modules without a build step, and use only documented routes. The package has no goroutines.
//
// static/main.js polls the node and draws the screen that the URL's fragment names. A screen is a function
// in static/screens that returns elements. static/dom.js merges those into the page, so that a refresh
// keeps focus, selection and scroll position. No code parses HTML, and the page's policy forbids it.
package console
