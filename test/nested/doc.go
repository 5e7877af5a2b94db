// Package nested generates random list, map and struct columns, their cells and their schema
// changes. The tests of every package may import it.
package nested
