package place

// The loop of all sweeps, which continues after a failure.

import (
	"context"
	"errors"
	"fmt"
)

const (
	reportedMax = 3 // errors of one sweep
	outagesMax  = 3 // each has taken many retries, and the remaining files would fare no better
)

// removeEach calls remove for each item, so that a file that cannot be deleted does not keep the others.
// Its error wraps ErrVersionStays only if nothing else has failed.
func removeEach[T any](ctx context.Context, items []T, remove func(T) error) error {
	var failed, versionStays []error
	outages := 0
	for _, item := range items {
		err := remove(item)
		if errors.Is(err, ErrVersionStays) {
			versionStays = append(versionStays, err)
		} else if err != nil {
			failed = append(failed, err)
			if isOutage(err) {
				outages++
			}
			if ctx.Err() != nil || outages == outagesMax {
				break
			}
		}
	}

	count := len(failed) + len(versionStays)
	if failed == nil {
		failed = versionStays
	}
	failed = failed[:min(len(failed), reportedMax)]
	if more := count - len(failed); more > 0 {
		failed = append(failed, fmt.Errorf("and %d more", more))
	}
	return errors.Join(failed...)
}
