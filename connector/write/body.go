package write

// Request bodies are received in bounded memory before the request takes a slot.

import (
	"context"
	"io"
	"net/http"
	"time"

	"nyala/connector/web"
)

const (
	chunkBytes = 32 << 10
	bodyShare  = 16 // incoming bodies may use this fraction of node.memory, plus one body

	// bodyLimit is the time that a client has to send the body, not counting waits for memory.
	bodyLimit = 2 * time.Minute
)

// bodies bounds the memory of bodies whose requests have no slot yet.
//
// A body reserves memory chunk by chunk as it arrives, so a stalled client holds only what it has
// sent. The first chunk counts as the connection's memory, so a small write never waits here.
// Partial bodies could use up all chunks and deadlock, so one body at a time may overdraw.
type bodies struct {
	chunks    chan struct{} // one element for each chunk in use
	overdraft chan struct{} // holds an element while a body overdraws
}

func newBodies(memoryBytes int64) *bodies {
	return &bodies{make(chan struct{}, memoryBytes/bodyShare/chunkBytes), make(chan struct{}, 1)}
}

// upload is a body in memory. Its owner calls release.
type upload struct {
	from      *bodies
	chunks    [][]byte
	taken     int // chunks reserved in from.chunks
	overdrawn bool
}

// receive reads a body to its end. length is negative if it is unknown.
func (u *upload) receive(ctx context.Context, body io.Reader, length int64) error {
	deadline := time.Now().Add(bodyLimit)
	for {
		began := time.Now()
		if err := u.reserve(ctx); err != nil {
			return err
		}
		deadline = deadline.Add(time.Since(began))
		size := chunkBytes
		if length >= 0 && length < chunkBytes {
			size = int(length) + 1 // so that the end is read too
		}
		chunk := make([]byte, 0, size)
		for len(chunk) < size {
			n, err := body.Read(chunk[len(chunk):size])
			chunk = chunk[:len(chunk)+n]
			if err == io.EOF {
				u.chunks = append(u.chunks, chunk)
				return nil
			} else if err != nil {
				return err
			}
			if time.Now().After(deadline) {
				return web.BadRequest("the body did not arrive within %s, and nothing was written: send smaller requests", bodyLimit)
			}
		}
		u.chunks = append(u.chunks, chunk)
	}
}

// reserve waits for the memory of the next chunk.
func (u *upload) reserve(ctx context.Context) error {
	if len(u.chunks) == 0 || u.overdrawn {
		return nil
	}
	select {
	case u.from.chunks <- struct{}{}:
		u.taken++
		return nil
	default:
	}
	select {
	case u.from.chunks <- struct{}{}:
		u.taken++
	case u.from.overdraft <- struct{}{}:
		u.overdrawn = true
	case <-time.After(stallLimit):
		return web.Errorf(http.StatusServiceUnavailable, "busy", "the node is busy with the bodies of other writes: send the request again")
	case <-ctx.Done():
		return ctx.Err()
	}
	return nil
}

// release frees the memory. It is idempotent.
func (u *upload) release() {
	for range u.taken {
		<-u.from.chunks
	}
	if u.overdrawn {
		<-u.from.overdraft
	}
	*u = upload{from: u.from}
}
