// Package tutorial follows the manual's step-by-step pages in a shell: docs/start/tutorial.md, each
// page that continues it, docs/start/application.md, docs/query/etl.md and all of docs/recipes.
//
// A page's fenced blocks are its steps:
//
//	sh    Commands, which must succeed. A node, the broker, the SQL gateway and the application's
//	      service run in the background. The comment "# Stop ID with Ctrl-C." or "# Stop all nodes ..."
//	      stops nodes. $PID is the process id of n1.
//	text  Lines that the preceding commands must print, in this order. Spacing and comments are
//	      ignored, and "..." stands for any text.
//	diff  An edit of the file that its first line names, as "--- FILE". A line "@@" separates hunks.
//
// A block of any language after "Save this as `FILE`:" is that file. Only the ports differ from the
// pages.
//
// Each recipe continues docs/recipes/latest.md, and must also work after the other recipes. In a
// recipe, a query has a block of its own, and must print no other lines than the page shows.
//
// By default, the test binary acts as nyala, DuckDB is not run, and only the tutorial and the pages
// that continue it are followed. make suite NAME=application runs everything. To test an installed
// release, pass -tutorial.nyala, -tutorial.docs and -tutorial.python.
//
// The suite needs curl, psql, a JDK, mvn, and python3 with venv.
package tutorial
