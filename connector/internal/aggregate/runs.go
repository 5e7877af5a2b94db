package aggregate

// Handles consecutive rows of one group together. Files are sorted, often by time.

import (
	"bytes"

	"nyala/store/batch"
)

// runsPay reports whether the runs so far were long enough to look for another. The end of each costs a
// mispredicted branch.
func runsPay(runs, rows int) bool { return runs < 2+rows/8 }

// runLength returns the number of values at the start that are in [low, high].
func runLength(values []int64, low, high int64) (n int) {
	start, width := uint64(low), uint64(high)-uint64(low)
	for rest := values; len(rest) >= 4; rest = rest[4:] {
		if max(uint64(rest[0])-start, uint64(rest[1])-start, uint64(rest[2])-start, uint64(rest[3])-start) > width {
			break
		}
		n += 4
	}
	for n < len(values) && uint64(values[n])-start <= width {
		n++
	}
	return n
}

// equalLength returns the number of groups at the start that equal the first.
func equalLength(groups []int32) int {
	// A long run equals itself shifted by one, and bytes are compared many at a time.
	const step = 128
	n := 1
	for n+step <= len(groups) && groups[n+step-1] == groups[0] {
		if !bytes.Equal(batch.BytesOf(groups[n-1:n-1+step]), batch.BytesOf(groups[n:n+step])) {
			break
		}
		n += step
	}
	for n < len(groups) && groups[n] == groups[0] {
		n++
	}
	return n
}

// identifyRuns is identify for the first of some codes without nulls, and returns their number. b has a
// fixed length, or is zero.
func (k *key) identifyRuns(codes []int64, b bucket, ids []int32) (done int) {
	for runs := 0; done < len(codes) && runsPay(runs, done); runs++ {
		low, high := codes[done], codes[done]
		if b.every > 0 {
			low, high = b.bounds(codes[done])
		}
		run := ids[done : done+runLength(codes[done:], low, high)]
		run[0] = k.codeID(low)
		for n := 1; n < len(run); n *= 2 {
			copy(run[n:], run[:n])
		}
		done += len(run)
	}
	return done
}

// eachRun visits the first runs of rows that have the same group, and returns the number of their rows.
func eachRun(groups []int32, visit func(group int32, first, next int)) (done int) {
	for runs := 0; done < len(groups) && runsPay(runs, done); runs++ {
		g := groups[done]
		next := done + equalLength(groups[done:])
		visit(g, done, next)
		done = next
	}
	return done
}
