package clustertest

// Compares the objects in cold storage with the manifests on the nodes' disks.

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"nyala/connector/catalog"
	"nyala/store"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

var coldRowSet = regexp.MustCompile(`(?m)^rowset (\d+)(-\d+)? .* parquet (\d+) (\w+) keys (\d+) (\w+)\n  cold in (\S+),`)

// ColdFilesOf returns the objects that the manifest of a replica lists. It reads the disk, because the tablet
// may sleep, and its node may be down.
func (c *Cluster) ColdFilesOf(node string, id catalog.TabletID) (files []store.ColdFile) {
	var dump strings.Builder
	_ = store.DumpManifestFile(c.Disks[node].Mem, fmt.Sprintf("data/%s/tablets/%d/manifest", node, id), &dump) // it may have none yet
	text := dump.String()
	for _, m := range coldRowSet.FindAllStringSubmatch(text[max(0, strings.LastIndex(text, "\ndurable ")):], -1) {
		for i, suffix := range []string{rowset.ParquetSuffix, rowset.KeysSuffix} {
			size, _ := strconv.ParseInt(m[3+2*i], 10, 64)
			o := store.Object{Hash: m[4+2*i], Size: size}
			files = append(files, store.ColdFile{Object: o, Location: fmt.Sprintf("%s/%016s%s-%s%s", m[7], m[1], m[2], o.Hash, suffix)})
		}
	}
	return files
}

// CheckColdObjects returns an error if a replica lists an object that is missing or has another hash. It also
// returns the paths of the listed objects. view must have everything that is committed.
func (c *Cluster) CheckColdObjects(view *catalog.Snapshot) (listed []string, _ error) {
	intact := map[string]bool{}
	for _, t := range view.Tablets {
		if table, ok := view.TableByID(t.Table); !ok || table.Schema.Range == nil {
			continue
		}
		for _, r := range t.Replicas {
			for _, f := range c.ColdFilesOf(r.Node, t.ID) {
				if intact[f.Location] {
					continue
				}
				content, err := vfs.ReadFile(c.Shared, f.Location)
				if got := rowset.HashOf(content).String(); err == nil && got != f.Hash {
					err = fmt.Errorf("%s has the hash %s", f.Location, got)
				}
				if err == nil {
					intact[f.Location] = true
				} else if slices.Contains(c.ColdFilesOf(r.Node, t.ID), f) { // it may have been replaced meanwhile
					return nil, fmt.Errorf("tablet %d on %s needs %s: %w", t.ID, r.Node, path.Base(f.Location), err)
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(intact)), nil
}
