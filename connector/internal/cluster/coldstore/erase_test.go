package coldstore

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"testing"

	"nyala/connector/export/place"
	"nyala/internal/connector/placetest"
)

func TestSweepRemovesAllVersions(t *testing.T) {
	withBucket(t, func(b *bucket) {
		b.must(b.put("a", []byte("1")))
		b.EnableVersioning()
		b.must(b.put("a", []byte("22"))) // the first one looks corrupt
		b.must(b.put("b", []byte("333")))
		b.must(b.put("c", []byte("4444")))

		// Object Lock refuses only the deletion of versions.
		b.fail(denied, "versionId")
		if err := b.sweep("b"); !errors.Is(err, place.ErrVersionStays) {
			t.Fatalf("got %v", err)
		}
		b.must(b.wantEntries(place.Entry{Name: "a", Size: 2}, place.Entry{Name: "c", Size: 4},
			place.Entry{Name: "a", Size: 1, Old: true}, place.Entry{Name: "b", Size: 3, Old: true}))

		b.SetFaults(nil)
		b.must(b.sweep("a", "b"))
		b.wantStored("c")

		// A dispute can end although its mark leaves a version.
		b.claim()
		b.fail(denied, "versionId")
		b.must(b.client.Sweep(b.Context(), to, "cluster/owner", func(string) bool { return true }))
	})
}

// The policy of release 0.6.0 lacks all permissions for versions.
func TestVersionsThatCannotBeListedAreReported(t *testing.T) {
	withBucket(t, func(b *bucket) {
		b.fail(denied, "versioning=", "versions=", "versionId=")
		b.must(b.put("a", []byte("1")))
		b.must(b.put("b", []byte("1")))
		b.must(b.sweep("b"))
		b.must(b.wantEntries(place.Entry{Name: "a", Size: 1}))

		// Only the response to the deletion shows that versioning has been enabled.
		b.EnableVersioning()
		b.must(b.sweep("a"))
		b.wantError(b.wantEntries(), "ListBucketVersions")
		b.must(b.put("b", []byte("1")))
		b.wantError(b.sweep("b"), "DeleteObjectVersion")

		b.fail(denied, "versions=")
		b.restart()
		b.must(b.put("c", []byte("1")))
		b.must(b.put("c", []byte("22")))
		if err := b.wantEntries(place.Entry{Name: "c", Size: 2}); !errors.Is(err, place.ErrVersionsHidden) {
			t.Fatalf("got %v", err)
		}
		b.must(b.sweep("c"))
		b.wantStored("a", "b")
	})
}

func TestSweepContinuesAfterAFailure(t *testing.T) {
	for want, fault := range map[string]placetest.Fault{
		"AccessDenied":        denied,
		"InternalError":       rejection(http.StatusInternalServerError, "InternalError"),
		"without an S3 error": placetest.Respond(http.StatusNotFound, "no route"),
		"":                    rejection(http.StatusNotFound, "NoSuchKey"),
	} {
		withBucket(t, func(b *bucket) {
			b.must(errors.Join(b.put("a", []byte("1")), b.put("b", []byte("2"))))
			b.fail(fault, "DELETE /bucket/"+tablet+"/a")
			err := b.sweep("a", "b")
			if want == "" {
				b.must(err)
			} else {
				b.wantError(err, want)
			}
			b.wantStored("a")
		})
	}
}

func TestUnfinishedUploadsAreFoundWithoutAListingByPrefix(t *testing.T) {
	large := make([]byte, 8<<20+1)
	withBucket(t, func(b *bucket) {
		b.EnableVersioning()
		b.ListUploadsByKey()
		b.fail(denied, "partNumber=2", "DELETE /bucket/"+tablet+"/")
		for _, name := range []string{"a", "b", "b"} {
			b.wantError(b.put(name, large), "AccessDenied")
		}
		b.SetFaults(nil)
		b.restart()
		b.must(b.put("b", large))
		complete := place.Entry{Name: "b", Size: int64(len(large))}
		b.must(b.wantEntries(complete, place.Entry{Name: "a", Unfinished: true}, place.Entry{Name: "b", Unfinished: true}))

		// An upload that cannot be aborted stays visible.
		b.fail(denied, "uploadId")
		b.wantError(b.sweep("a"), "abort the upload")
		b.SetFaults(nil)
		b.must(b.client.AbortUploads(b.Context(), to, tablet, func(name string) bool { return name == "b" }))
		b.must(b.wantEntries(complete, place.Entry{Name: "a", Unfinished: true}))
		b.must(b.sweep("a"))
		b.wantStored("b")

		// Release 0.6.0 wrote no marks, so its uploads are found through their objects.
		b.fail(denied, "partNumber=2", "DELETE")
		_, name := Split(locationOf("b"))
		b.wantError(b.client.request(b.Context(), to, "write", stallLimit, func(ctx context.Context, p place.Place) error {
			return place.Write(ctx, p, name, bytes.NewReader(append(large, 0)))
		}), "AccessDenied")
		b.wantStored("b", "b")
		b.SetFaults(nil)
		b.must(b.sweep("b"))
		b.wantStored()
	})
}
