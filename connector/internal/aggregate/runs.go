package aggregate

// Handles consecutive rows of one group together. Files are sorted, often by time.

// runsPay reports whether the runs so far were long enough to look for another. The end of each costs a
// mispredicted branch.
func runsPay(runs, rows int) bool { return runs < 2+rows/8 }

// runLength returns the number of values at the start that are in [low, high].
func runLength[T int32 | int64](values []T, low, high T) int {
	for i, v := range values {
		if uint64(v)-uint64(low) > uint64(high)-uint64(low) {
			return i
		}
	}
	return len(values)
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
		next := done + runLength(groups[done:], g, g)
		visit(g, done, next)
		done = next
	}
	return done
}
