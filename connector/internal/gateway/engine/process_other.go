//go:build !linux

package engine

// On other systems than Linux, only DuckDB itself limits an engine's memory.

import "os"

func restrictProcess(int) {}

func growPipe(*os.File) {}

func privateBytes(int) int64 { return 0 }
