package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"

	"github.com/klauspost/compress/zstd"
)

// checkFrames refuses a produced payload that the Go decompressors accept but Kafka's Java client cannot read. Stored
// batches are not checked. Damage that decompression detects may pass here.
func checkFrames(codec Codec, payload []byte) (err error) {
	switch codec {
	case CodecSnappy:
		err = checkSnappy(payload)
	case CodecLZ4:
		err = checkLZ4(payload)
	case CodecZstd:
		return checkZstd(payload)
	}
	if err != nil {
		return corrupt(err)
	}
	return nil
}

// after returns b without its first n bytes, or nothing if it is shorter.
func after(b []byte, n uint64) []byte { return b[min(n, uint64(len(b))):] }

func checkSnappy(src []byte) error {
	if !bytes.HasPrefix(src, xerialMagic) {
		return checkSnappyBlock(src)
	}
	for src = after(src, xerialHeader); len(src) >= 4; {
		rest := after(src[4:], uint64(binary.BigEndian.Uint32(src)))
		if err := checkSnappyBlock(src[4 : len(src)-len(rest)]); err != nil {
			return err
		}
		src = rest
	}
	return nil
}

// checkSnappyBlock looks for a copy with offset 0, which S2 uses to repeat the previous offset.
func checkSnappyBlock(block []byte) error {
	const literal, copy1, copy2, longLiteral = 0, 1, 2, 60
	_, n := binary.Uvarint(block)
	for block = block[max(n, 0):]; len(block) >= 2; {
		size := uint64(5)
		switch tag := block[0]; tag & 3 {
		case literal:
			size = 2 + uint64(tag>>2)
			if tag>>2 >= longLiteral {
				var length [4]byte
				n := copy(length[:tag>>2-longLiteral+1], block[1:])
				size = 2 + uint64(n) + uint64(binary.LittleEndian.Uint32(length[:]))
			}
		case copy1:
			if tag>>5 == 0 && block[1] == 0 {
				return errors.New("snappy: Kafka clients cannot read S2 extensions; use standard Snappy")
			}
			size = 2
		case copy2:
			size = 3
		}
		block = after(block, size)
	}
	return nil
}

// Fields of an LZ4 frame.
const (
	lz4Magic           = 0x184D2204
	lz4MinHeader       = 7
	lz4Version1        = 0x40
	lz4Independent     = 0x20
	lz4BlockChecksum   = 0x10
	lz4ContentSize     = 0x08
	lz4ContentChecksum = 0x04
	lz4BlockSizeBits   = 0x70
	lz4Uncompressed    = 1 << 31
)

var (
	errLZ4Frame = errors.New("lz4: Kafka clients read exactly one complete standard frame; " +
		"do not use legacy, skippable or concatenated frames")
	errLZ4Flags = errors.New("lz4: Kafka clients cannot read linked blocks, dictionaries or reserved flags; " +
		"use independent blocks")
	errLZ4Block = errors.New("lz4: a block does not end with the literals that the block format requires")
)

func checkLZ4(src []byte) error {
	if len(src) < lz4MinHeader || binary.LittleEndian.Uint32(src) != lz4Magic {
		return errLZ4Frame
	}
	flags, descriptor := src[4], src[5]
	const optional = lz4BlockChecksum | lz4ContentSize | lz4ContentChecksum
	if flags&^optional != lz4Version1|lz4Independent || descriptor&^lz4BlockSizeBits != 0 || descriptor>>4 < 4 {
		return errLZ4Flags
	}
	field := func(flag byte, size uint64) uint64 { return size * uint64(min(flags&flag, 1)) }
	for src = after(src, lz4MinHeader+field(lz4ContentSize, 8)); len(src) >= 4; {
		header := binary.LittleEndian.Uint32(src)
		size := uint64(header &^ lz4Uncompressed)
		src = src[4:]
		switch {
		case header == 0 && uint64(len(src)) == field(lz4ContentChecksum, 4):
			return nil
		case size == 0 || size > uint64(len(src)):
			return errLZ4Frame
		case header&lz4Uncompressed == 0 && !lz4EndsWithLiterals(src[:size], 1<<(8+2*(descriptor>>4))):
			return errLZ4Block
		}
		src = after(src, size+field(lz4BlockChecksum, 4))
	}
	return errLZ4Frame
}

// lz4EndsWithLiterals checks the end-of-block rules that liblz4 enforces when it decompresses into capacity bytes.
func lz4EndsWithLiterals(block []byte, capacity int) bool {
	const minMatch, lastLiterals, matchMargin = 4, 5, 12
	for at, out := 0, 0; at < len(block); {
		token := block[at]
		literals, next := lz4Length(block, at+1, token>>4)
		if next+literals >= len(block) {
			return literals >= lastLiterals || out == 0 && literals > 0
		}
		if out += literals; out > capacity-matchMargin {
			return false
		}
		var match int
		match, at = lz4Length(block, next+literals+2, token&15)
		out += match + minMatch
	}
	return false
}

// lz4Length reads a length that starts with a token's nibble and may continue at block[at].
func lz4Length(block []byte, at int, nibble byte) (length, next int) {
	length = int(nibble)
	for more := nibble == 15; more && at < len(block); at++ {
		length += int(block[at])
		more = block[at] == 255
	}
	return length, at
}

// checkZstd checks the window of every frame, and that no partial frame follows the last one.
func checkZstd(src []byte) error {
	for len(src) > 0 {
		if err := checkZstdWindow(src); err != nil {
			return err
		}
		size, err := zstdFrameSize(src)
		if err != nil {
			return corrupt(err)
		}
		src = src[size:]
	}
	return nil
}

func zstdFrameSize(src []byte) (uint64, error) {
	const blockHeader, runLengthBlock = 3, 1
	var h zstd.Header
	if err := h.Decode(src); err != nil {
		return 0, err
	}
	size := uint64(h.HeaderSize) + uint64(h.SkippableSize)
	for last := h.Skippable; !last; {
		b := after(src, size)
		if len(b) < blockHeader {
			return 0, io.ErrUnexpectedEOF
		}
		length := uint64(b[0])>>3 | uint64(b[1])<<5 | uint64(b[2])<<13
		if b[0]>>1&3 == runLengthBlock {
			length = 1
		}
		size, last = size+blockHeader+length, b[0]&1 != 0
	}
	if h.HasCheckSum {
		size += 4
	}
	if size > uint64(len(src)) {
		return 0, io.ErrUnexpectedEOF
	}
	return size, nil
}
