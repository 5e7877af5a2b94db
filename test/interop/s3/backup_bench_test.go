//go:build external

package s3

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"testing"
	"time"

	"nyala/test/internal/rig"
)

// BenchmarkBackup reports the speed of a backup and a restore of 1 GiB as fractions of that of cp with a
// sync: the medians of five rounds. It also logs the node's memory after each.
func BenchmarkBackup(b *testing.B) {
	dir := b.TempDir()
	s := newSite(b, "127.0.0.1:1", 1, "'"+dir+"'", blobTable) // no connector dials the broker
	b.Setenv("NYALA_SERVER", s.Nodes[0].HTTP)
	client := s.Nodes[0].Client()
	for sequence := range 512 {
		var body bytes.Buffer
		for i := range 64 {
			body.Write(append(blob(64*sequence+i), '\n'))
		}
		query := url.Values{"source": {"bench"}, "sequence": {fmt.Sprint(sequence)}}
		rig.Must(client.Send(b.Context(), http.MethodPost, "/api/v1/tables/events/rows", query, "", &body)).Body.Close()
	}
	seconds := func(script string) float64 {
		began := time.Now()
		if out, err := exec.Command("sh", "-c", script, s.Binary, dir).CombinedOutput(); err != nil {
			b.Fatalf("%s: %v\n%s", script, err, out)
		}
		return time.Since(began).Seconds()
	}
	var backups, restores []float64
	for range 5 {
		backup := seconds(`"$0" backup create --to "$1/vault"`)
		cp := seconds(`cp -r --reflink=never "$1/vault/objects" "$1/copy" && sync "$1"/copy/*`)
		seconds(`rm -r "$1/copy" && "$0" table drop events --yes && sleep 1`)
		restore := seconds(`"$0" restore --from "$1/vault" --yes`)
		rig.Must(0, os.RemoveAll(dir+"/vault"))
		s.AwaitCount(s, "events", 512*64)
		metrics := rig.Must(io.ReadAll(rig.Must(client.Do(b.Context(), http.MethodGet, "/metrics", nil, nil)).Body))
		b.Logf("cp %.2f s, backup %.2f s, restore %.2f s, %s", cp, backup, restore, regexp.MustCompile(`(?m)^process_res.*`).Find(metrics))
		backups, restores = append(backups, cp/backup), append(restores, cp/restore)
	}
	b.ReportMetric(slices.Sorted(slices.Values(backups))[2], "backup/cp")
	b.ReportMetric(slices.Sorted(slices.Values(restores))[2], "restore/cp")
}
