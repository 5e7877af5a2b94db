package place

// The loop of all sweeps, which continues after a failure.

import (
	"context"
	"errors"
	"fmt"
)

// outagesMax ends a sweep. Each such failure has taken many retries, and the remaining files would fare no better.
const outagesMax = 3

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

	// The failures mostly have the same cause, so the first one stands for all.
	switch all := append(failed, versionStays...); len(all) {
	case 0:
		return nil
	case 1:
		return all[0]
	default:
		return fmt.Errorf("%d deletions have failed, such as: %w", len(all), all[0])
	}
}
