package repo

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"nyala/configs"
)

// What the README shows as a configuration is one: who copies it must not find the first mistake in
// it.
func TestREADMEsConfigurationIsAccepted(t *testing.T) {
	text, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks := codeBlocks(string(text), "yaml")
	if len(blocks) == 0 {
		t.Fatal("README.md shows no configuration")
	}
	for i, block := range blocks {
		// It stands alone: no environment, no other files.
		noEnvironment := func(string) (string, bool) { return "", false }
		noFiles := func(name string) ([]byte, error) { return nil, fmt.Errorf("%s: %w", name, os.ErrNotExist) }
		c, err := configs.Parse(fmt.Sprintf("README.md, block %d", i+1), []byte(block), noEnvironment, noFiles)
		if err != nil {
			t.Error(err)
			continue
		}
		if len(c.Tables) == 0 || len(c.Connectors) == 0 || len(c.Cluster.Nodes) < 3 {
			t.Errorf("block %d: %d nodes, %d tables, %d connectors: not one of each kind", i+1, len(c.Cluster.Nodes), len(c.Tables),
				len(c.Connectors))
		}
	}
}

// codeBlocks are the fenced blocks of a language.
func codeBlocks(text, language string) (blocks []string) {
	inside := false
	var block strings.Builder
	for line := range strings.Lines(text) {
		switch fence := strings.TrimSpace(line); {
		case !inside && fence == "```"+language:
			inside = true
			block.Reset()
		case inside && fence == "```":
			inside = false
			blocks = append(blocks, block.String())
		case inside:
			block.WriteString(line)
		}
	}
	return blocks
}
