//go:build external

package etl

// Kills and freezes of the node that writes the main job's folders.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"nyala/connector/api"
	"nyala/internal/wait"
	"nyala/test/internal/hdfsserver"
	"nyala/test/internal/rig"
	"nyala/test/internal/s3server"
)

// writer returns the node that writes the exports.
func (j *job) writer(t *testing.T) (writer *rig.Node) {
	t.Helper()
	j.AwaitStatus(t, "exporting", func(status api.Status) bool {
		for _, n := range j.Nodes {
			if n.Up() && slices.ContainsFunc(status.Exports, func(e api.Export) bool { return e.Node == n.ID }) {
				writer = n
			}
		}
		return writer != nil
	})
	return writer
}

// withoutWriter takes the writer away from shortly before the end of an hour until its marker is due.
func (j *job) withoutWriter(t *testing.T, end time.Time, take, giveBack func(*rig.Node)) {
	wait.Sleep(t.Context(), time.Until(end.Add(-5*time.Second)))
	writer := j.writer(t)
	wait.Sleep(t.Context(), time.Until(end))
	take(writer)
	t.Logf("%s is away from %s after the end of the hour", writer.ID, time.Since(end).Round(time.Second))

	wait.Sleep(t.Context(), time.Until(end.Add(eventWait+2*time.Second)))
	giveBack(writer)
}

// isWritingHDFS returns nil while a file of the large hour is being written. Package place would not
// list that file.
func (j *job) isWritingHDFS(context.Context) error {
	response, err := http.Get(fmt.Sprintf("http://%s/webhdfs/v1%s/events/%s?op=LISTSTATUS&user.name=%s",
		j.hdfs.HTTP[0], hdfsserver.Root, j.hdfsLake.folder(j.large), hdfsserver.User))
	if err != nil {
		return err
	}
	defer response.Body.Close()

	listing, err := io.ReadAll(response.Body)
	return errors.Join(err, rig.Expect(strings.Contains(string(listing), `".part-`), "the folder has %s", listing))
}

// hasBegunHDFS also returns nil after the first version of that hour, which is written only once.
func (j *job) hasBegunHDFS(ctx context.Context) error {
	if _, err := j.hdfsLake.marker(ctx, j.large); err == nil {
		return nil
	}
	return j.isWritingHDFS(ctx)
}

// isWritingS3 returns nil while its first file is being uploaded. MinIO lists uploads only by their keys.
func (j *job) isWritingS3(ctx context.Context) error {
	m, err := j.s3Lake.marker(ctx, j.large)
	if err != nil {
		return err
	}

	name := "events/" + j.s3Lake.folder(j.large) + "/" + m.Files[0].Path
	listed, err := minio.Core{Client: j.s3.Client}.ListMultipartUploads(ctx, s3server.Bucket, name, "", "", "", 1)
	return errors.Join(err, rig.Expect(len(listed.Uploads) > 0, "%s has no upload", name))
}

// awaitWriting returns the writer as soon as isWriting returns nil. It keeps the exports running.
func (j *job) awaitWriting(t *testing.T, isWriting func(context.Context) error) *rig.Node {
	t.Helper()
	writer := j.writer(t)

	// A cancelled request would end its export, so the last one ends only with the writer's fault.
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	go func() {
		for ; ctx.Err() == nil; wait.Sleep(ctx, 100*time.Millisecond) {
			_ = exportNow(t.Context(), writer, "events") // it fails when the writer is killed
		}
	}()

	rig.Check(t, rig.Wait{Timeout: j.Timeout, Every: 10 * time.Millisecond, Abort: j.Exited}.Until(ctx, isWriting))
	return writer
}

// killWriterAt kills the writer in the middle of a file, and restarts it.
func (j *job) killWriterAt(t *testing.T, isWriting func(context.Context) error) {
	t.Helper()
	writer := j.awaitWriting(t, isWriting)
	j.Kill(t, writer)
	t.Logf("killed %s; it has left an unfinished file: %t", writer.ID, isWriting(t.Context()) == nil)
	j.Start(t, writer)
	j.AwaitReady(t)
}

// interruptRewrites kills and freezes the writer while it replaces the files of the large hour.
func (j *job) interruptRewrites(t *testing.T) {
	for _, isWriting := range []func(context.Context) error{j.isWritingHDFS, j.isWritingS3} {
		j.flush(t, "events")
		j.killWriterAt(t, isWriting)
		j.flush(t, "events")

		// The frozen writer resumes with older rows than its successor has published.
		writer := j.awaitWriting(t, isWriting)
		writer.Freeze()
		t.Logf("froze %s; it has an unfinished file: %t", writer.ID, isWriting(t.Context()) == nil)
		j.writer(t)
		j.flush(t, "events")
		writer.Thaw()
		j.AwaitReady(t)
	}
}
