package controller

import (
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/metadata"
)

// Registered returns the brokers of the image. If a member of the group is not among them, it also applies the rest of the
// log to a copy of the image, although those entries may never be committed.
//
// After a start, the image is that of the last snapshot until a leader is elected, but the election needs the addresses
// of all members in the log.
func (c *Controller) Registered() ([]*metadata.Broker, error) {
	snapshot, _, _ := c.snapshots.Newest()
	image := c.Image()
	if c.Complete() || !slices.ContainsFunc(c.Members(), func(id string) bool { return image.Broker(id) == nil }) {
		return image.Brokers(), nil
	}
	last, err := c.log.LastIndex()
	for index := snapshot + 1; index <= last && err == nil; index++ {
		image, err = c.preview(image, index)
	}
	if err != nil {
		err = fmt.Errorf("read the metadata log: %w", err)
	}
	return image.Brokers(), err
}

// preview returns the image after an entry of the log. After an error, it returns the given image.
func (c *Controller) preview(image *metadata.Image, index uint64) (*metadata.Image, error) {
	var entry raft.Log
	if err := c.log.GetLog(index, &entry); err != nil || entry.Type != raft.LogCommand {
		return image, err
	}
	command, err := metadata.DecodeEntry(entry.Data)
	if err == nil {
		image, _, _ = metadata.Apply(image, command) // a refused command changes nothing
	}
	return image, err
}
