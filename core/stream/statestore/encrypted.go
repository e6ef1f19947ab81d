package statestore

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// encryptedFS encrypts Pebble's files with a key that exists only in memory. Pebble keeps a deleted value until it happens to
// compact the value's file, and keeps deleted keys in its manifest, so no deadline could apply to plain files. It also leaves
// nothing readable after a crash.
//
// The cipher is AES-256 in counter mode, and a file's name is its nonce. That relies on Pebble, which never writes two files
// under one name, and never reads a renamed file of a database that it has created. Its checksums detect damage.
type encryptedFS struct {
	vfs.FS
	block cipher.Block
}

// encrypt returns a file system with a new key, for one database.
func encrypt(fs vfs.FS) (vfs.FS, error) {
	key := make([]byte, 32)
	_, _ = rand.Read(key) // never fails
	block, err := aes.NewCipher(key)
	return encryptedFS{FS: fs, block: block}, err
}

func (e encryptedFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := e.FS.Create(name, category)
	return e.wrap(name, file, err)
}

func (e encryptedFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	file, err := e.FS.Open(name, options...)
	return e.wrap(name, file, err)
}

// OpenReadWrite is refused, because a second write at a position would reuse the key stream.
func (encryptedFS) OpenReadWrite(string, vfs.DiskWriteCategory, ...vfs.OpenOption) (vfs.File, error) {
	return nil, errors.ErrUnsupported
}

// ReuseForWrite creates a new file, as the interface allows.
func (e encryptedFS) ReuseForWrite(old, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if err := e.Remove(old); err != nil {
		return nil, err
	}
	return e.Create(name, category)
}

func (e encryptedFS) Unwrap() vfs.FS { return e.FS }

func (e encryptedFS) wrap(name string, file vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256([]byte(name))
	return &encryptedFile{File: file, block: e.block, nonce: [8]byte(sum[:])}, nil
}

// encryptedFile is either written in order or read. Only ReadAt is safe for concurrent use.
type encryptedFile struct {
	vfs.File
	block cipher.Block
	nonce [8]byte
	next  int64 // position of the next Read or Write
}

// convert encrypts or decrypts the bytes at a position in place.
func (f *encryptedFile) convert(b []byte, position int64) {
	var counter [aes.BlockSize]byte
	copy(counter[:], f.nonce[:])
	binary.BigEndian.PutUint64(counter[len(f.nonce):], uint64(position/aes.BlockSize))
	stream := cipher.NewCTR(f.block, counter[:])
	skipped := counter[:position%aes.BlockSize]
	stream.XORKeyStream(skipped, skipped)
	stream.XORKeyStream(b, b)
}

// Write overwrites b, as vfs.File allows.
func (f *encryptedFile) Write(b []byte) (int, error) {
	f.convert(b, f.next)
	n, err := f.File.Write(b)
	f.next += int64(n)
	return n, err
}

func (*encryptedFile) WriteAt([]byte, int64) (int, error) { return 0, errors.ErrUnsupported }

func (f *encryptedFile) Read(b []byte) (int, error) {
	n, err := f.ReadAt(b, f.next)
	f.next += int64(n)
	return n, err
}

func (f *encryptedFile) ReadAt(b []byte, position int64) (int, error) {
	n, err := f.File.ReadAt(b, position)
	f.convert(b[:n], position)
	return n, err
}
