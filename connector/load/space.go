package load

// The check of free space before a file is written.

import (
	"context"
	"io"

	"github.com/klauspost/compress/zstd"

	"nyala/connector/api"
	"nyala/connector/internal/cluster/diskspace"
)

// checkedBytesLeast is the estimated size from which a file is worth a query of all nodes.
const checkedBytesLeast = 1 << 20

// checkSpace estimates the size of the rows after the first skip, by compressing one part.
func (l *Loader) checkSpace(ctx context.Context, file *io.SectionReader, skip, rows int64) error {
	if l.Op == "delete" || skip == rows {
		return nil
	}
	p, err := openParts(file, l.File, 0)
	if err == nil {
		err = p.buildNext(0)
	}
	if err != nil {
		return err
	}
	parts := float64(rows-skip) / float64(max(p.rows, 1))
	if parts*float64(len(p.text)) < checkedBytesLeast {
		return nil
	}
	bytes := int64(parts * float64(len(zstd.EncodeTo(nil, p.text))))
	if bytes < checkedBytesLeast {
		return nil
	}
	var nodes []api.Node
	if err := l.client.Get(ctx, "/api/v1/nodes", nil, &nodes); err != nil {
		return nil // a writer may lack the right to that, and nodes reject writes to a full disk anyway
	}
	_, err = diskspace.Replicated{Once: bytes, All: bytes * int64(l.Detail.Replicas)}.Check("it", nodes)
	return err
}
