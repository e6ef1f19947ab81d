//go:build unix && !linux

package anchor

func birthTime(string) int64 { return 0 }

func keepsInodes(string) bool { return true }
