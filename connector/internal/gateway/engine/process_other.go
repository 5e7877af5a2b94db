//go:build !linux

package engine

// On other systems than Linux, only DuckDB itself limits an engine's memory.

func restrictProcess(int) {}

func privateBytes(int) int64 { return 0 }
