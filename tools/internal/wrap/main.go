// Wrap rewrites Go files so that their comments pass the check of line lengths. make fmt runs it.
//
// Usage: wrap FILE...
package main

import (
	"bytes"
	"flag"
	"fmt"
	"os"
)

func main() {
	flag.Parse()
	for _, name := range flag.Args() {
		if err := wrapFile(name); err != nil {
			fmt.Fprintln(os.Stderr, "wrap:", err)
			os.Exit(1)
		}
	}
}

// wrapFile writes a file only if it changes, and then prints its name, as gofmt -l -w does.
func wrapFile(name string) error {
	source, err := os.ReadFile(name)
	if err != nil {
		return err
	}

	wrapped := wrapComments(source)
	if bytes.Equal(wrapped, source) {
		return nil
	}

	fmt.Println(name)
	return os.WriteFile(name, wrapped, 0o644)
}
