//go:build unix && !linux

package anchor

func birthTime(string) int64 { return 0 }
