package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/pierrec/lz4/v4"
)

// framed returns plain with another codec and payload.
func framed(plain Batch, codec Codec, payload ...[]byte) Batch {
	const lengthAt, codecAt = 8, 22
	b := append(clone(plain[:HeaderSize]), slices.Concat(payload...)...)
	binary.BigEndian.PutUint32(b[lengthAt:], uint32(len(b)-prefixSize))
	b[codecAt] = byte(codec)
	return seal(b)
}

// frameSamples returns batches that Kafka's Java client reads, and batches that only the Go decompressors read.
func frameSamples(t *testing.T) (portable, goOnly map[string]Batch) {
	plain := build(t, BuilderOptions{}, []Record{{Value: []byte("first value")}, {Value: make([]byte, 300)}})
	all := plain.Payload()
	head, tail := all[:len(all)-200], all[len(all)-200:] // the tail is zeros
	pack := func(codec Codec, src []byte) []byte {
		out, err := compress(nil, codec, src)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	lz4With := func(options ...lz4.Option) []byte {
		var out bytes.Buffer
		w := lz4.NewWriter(&out)
		w.Apply(options...)
		w.Write(all)
		w.Close()
		return out.Bytes()
	}
	xerial := func(version byte, blocks ...[]byte) []byte {
		out := append(slices.Clone(xerialMagic), 0, 0, 0, version, 0, 0, 0, 1)
		for _, b := range blocks {
			out = append(binary.BigEndian.AppendUint32(out, uint32(len(b))), b...)
		}
		return out
	}
	skippable, frame := []byte{0x50, 0x2a, 0x4d, 0x18, 1, 0, 0, 0, 9}, pack(CodecLZ4, all)
	endsInMatch := slices.Concat([]byte{0xff, byte(len(head) - 15)}, head, []byte{1, 0, 200 - 19, 0})
	emptyZstd := func(window byte) []byte { return []byte{0x28, 0xb5, 0x2f, 0xfd, 0, window << 3, 1, 0, 0} }
	portable = map[string]Batch{
		"gzip members":         framed(plain, CodecGzip, pack(CodecGzip, head), pack(CodecGzip, tail)),
		"snappy framed":        framed(plain, CodecSnappy, xerial(1, pack(CodecSnappy, head), []byte{0}, pack(CodecSnappy, tail))),
		"snappy version 0":     framed(plain, CodecSnappy, xerial(0, pack(CodecSnappy, all))),
		"lz4 optional fields":  framed(plain, CodecLZ4, lz4With(lz4.BlockChecksumOption(true), lz4.SizeOption(uint64(len(all))))),
		"zstd frames":          framed(plain, CodecZstd, pack(CodecZstd, head), pack(CodecZstd, tail)),
		"zstd skippable first": framed(plain, CodecZstd, skippable, pack(CodecZstd, all)),
		"zstd skippable last":  framed(plain, CodecZstd, pack(CodecZstd, all), skippable),
		"zstd empty frame":     framed(plain, CodecZstd, pack(CodecZstd, head), emptyZstd(0), pack(CodecZstd, tail)),
	}
	for codec := CodecGzip; codec <= CodecZstd; codec++ {
		portable[codec.String()] = build(t, BuilderOptions{Codec: codec}, sample(12, 60))
		portable[codec.String()+" large"] = build(t, BuilderOptions{Codec: codec}, sample(3000, 300))
	}
	return portable, map[string]Batch{
		"lz4 linked":        framed(plain, CodecLZ4, frame[:4], []byte{0x40, 0x40, 0xc0}, frame[7:]),
		"lz4 legacy":        framed(plain, CodecLZ4, lz4With(lz4.LegacyOption(true))),
		"lz4 skippable":     framed(plain, CodecLZ4, skippable, frame),
		"lz4 concatenated":  framed(plain, CodecLZ4, pack(CodecLZ4, head), pack(CodecLZ4, tail)),
		"lz4 ends in match": framed(plain, CodecLZ4, frame[:7], []byte{byte(len(endsInMatch)), 0, 0, 0}, endsInMatch, tail[:4]),
		"snappy S2":         framed(plain, CodecSnappy, s2.Encode(nil, all)),            //nolint:staticcheck // the format that must be refused
		"snappy framed S2":  framed(plain, CodecSnappy, xerial(1, s2.Encode(nil, all))), //nolint:staticcheck // the format that must be refused
		"zstd later window": framed(plain, CodecZstd, pack(CodecZstd, all), emptyZstd(18)),
	}
}

func TestUnportableFramesAreRefusedButStayReadable(t *testing.T) {
	portable, goOnly := frameSamples(t)
	for name, b := range portable {
		if err := b.ValidateProduced(Limits{}); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	for name, b := range goOnly {
		if err := b.ValidateProduced(Limits{}); !errors.Is(err, ErrCompressed) {
			t.Errorf("%s, produced: %v", name, err)
		}
		if err := b.Validate(StoredLimits()); err != nil {
			t.Errorf("%s, stored: %v", name, err)
		}
	}
}

// acceptedMutations changes, cuts or extends the payload of b at random and returns the results that may be produced.
func acceptedMutations(b Batch) (accepted []Batch) {
	random := rand.New(rand.NewPCG(1, uint64(b.CRC())))
	for range (2 << 20) / max(len(b), 1000) {
		payload := slices.Clone(b.Payload())
		switch at := random.IntN(len(payload)); random.IntN(8) {
		case 0:
			payload = payload[:at]
		case 1:
			payload = append(payload, payload[:at%20]...)
		case 2:
			payload = append(payload, make([]byte, at%20)...)
		default:
			payload[at] ^= 1 << random.IntN(8)
		}
		if m := framed(b, b.Codec(), payload); m.ValidateProduced(Limits{}) == nil {
			accepted = append(accepted, m)
		}
	}
	return accepted
}

func TestJavaReadsEveryAcceptedFrame(t *testing.T) {
	jars := os.Getenv("WASMILL_TEST_KAFKA_JARS")
	if jars == "" || testing.Short() {
		t.Skip("set WASMILL_TEST_KAFKA_JARS to a directory with the dependencies of testdata/java/pom.xml")
	}
	portable, goOnly := frameSamples(t)
	var names, sums []string
	var input, stderr bytes.Buffer
	add := func(name string, b Batch) {
		sum := crc32.NewIEEE()
		for _, r := range decode(t, b) {
			sum.Write(r.Value)
		}
		names, sums = append(names, name), append(sums, fmt.Sprint(sum.Sum32()))
		fmt.Fprintf(&input, "%x\n", []byte(b))
	}
	for name, b := range goOnly {
		add(name, b)
	}
	for name, b := range portable {
		add(name, b)
		for _, m := range acceptedMutations(b) {
			add(fmt.Sprintf("%s, mutated to %.100x", name, m.Payload()), m)
		}
	}
	cmd := exec.CommandContext(t.Context(), "java", "-cp", jars+"/*", "testdata/java/ReadBatches.java")
	cmd.Stdin, cmd.Stderr = &input, &stderr
	out, err := cmd.Output()
	results := strings.Split(strings.TrimSpace(string(out)), "\n")
	if err != nil || len(results) != len(names) {
		t.Fatalf("%d results for %d batches: %v\n%s", len(results), len(names), err, &stderr)
	}
	for i, name := range names {
		if readable := goOnly[name] == nil; (results[i] == sums[i]) != readable {
			t.Errorf("%s: Java: %s, Go: %s", name, results[i], sums[i])
		}
	}
	t.Logf("compared %d batches", len(names))
}
