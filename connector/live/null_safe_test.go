package live

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"nyala/connector/catalog"
)

// dataFiles returns the data files of a new snapshot.
func (n *node) dataFiles() (files []string) {
	n.clock.Add(1e6)
	for _, manifest := range n.namedBy(n.load()[0].List) {
		for _, entry := range n.records(manifest) {
			if path := entry["data_file"].(map[string]any)["file_path"].(string); strings.Contains(path, "/data/") {
				files = append(files, path)
			}
		}
	}
	return files
}

// Each file has a column of nulls. They are rows in memory, files of sleeping tablets, and files in stable manifests.
func TestFilesBecomeNullSafeWhenTheUpgradeEnds(t *testing.T) {
	withDays(t, 30, func(t *testing.T, n *node) {
		n.view.Format = catalog.FeatureNullSafeFiles.Format() - 1
		before := n.dataFiles()
		oldest := n.get(before[0])

		n.view.Format++
		after := n.dataFiles()
		for _, file := range after {
			if slices.Contains(before, file) {
				t.Fatalf("%s still has its misleading statistics", file)
			}
		}
		n.restart("1")
		if again := n.dataFiles(); !slices.Equal(again, after) {
			t.Errorf("after a restart, got the files %v, want %v", again, after)
		}

		// A query may have begun earlier, and another node may not know yet that the upgrade has ended.
		n.restart("1")
		if !bytes.Equal(n.get(before[0]), oldest) {
			t.Errorf("%s has changed", before[0])
		}
		n.view.Format--
		n.get(after[0])
	})
}
