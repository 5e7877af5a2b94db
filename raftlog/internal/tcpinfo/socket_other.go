//go:build !linux

package tcpinfo

// Other systems have no statistics.

func ofSocket(uintptr) Info { return Info{} }
