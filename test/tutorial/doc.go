// Package tutorial follows the manual's step-by-step pages in a shell, against an embedded Kafka
// broker: docs/start/tutorial.md, and each page that continues it.
//
// A page's fenced blocks are its steps:
//
//	sh    Commands, which must succeed. A line "nyala run ... --node ID" starts a node in the
//	      background, and the comment "# Stop ID with Ctrl-C." or "# Stop all nodes ..." stops it.
//	text  Lines that the preceding commands must print, in this order. Spacing and comments are
//	      ignored, and "..." stands for any text.
//	diff  An edit of the file that its first line names, as "--- FILE". A line "@@" separates hunks.
//
// Only the ports differ from the pages.
package tutorial
