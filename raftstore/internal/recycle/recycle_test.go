package recycle

import (
	"runtime"
	"testing"
	"weak"
)

func TestSizesFitTheirClasses(t *testing.T) {
	for bits := range maxBits + 2 {
		for _, base := range []int{1 << bits, 3 << bits} {
			for n := base - 1; n <= base+1; n++ {
				data, b := Get(n)
				if len(data) != n || cap(data) != n {
					t.Fatalf("%d bytes: length %d, capacity %d", n, len(data), cap(data))
				}
				if pooled := n > 1<<minBits && n <= 1<<maxBits; pooled != (b != nil) || pooled && len(b.data) >= 3*n {
					t.Fatalf("%d bytes: unexpected buffer", n)
				}
				b.Release()
			}
		}
	}
}

func TestReferencedMemoryIsNotReused(t *testing.T) {
	const size = 10_000
	data, b := Get(size)
	b.Retain()
	b.Release()
	for range 100 {
		if other, _ := Get(size); &other[0] == &data[0] {
			t.Fatal("a buffer with a reference was handed out")
		}
	}
}

func TestIdleMemoryIsNotLive(t *testing.T) {
	data, b := Get(10_000)
	memory := weak.Make(&data[0])
	b.Release()
	if runtime.GC(); memory.Value() != nil {
		t.Error("an idle buffer has survived a collection")
	}
}

func TestUseAfterReleasePanics(t *testing.T) {
	for name, use := range map[string]func(*Buffer){"Retain": (*Buffer).Retain, "Release": (*Buffer).Release} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s accepts a released buffer", name)
				}
			}()
			use(new(Buffer))
		}()
	}
}
