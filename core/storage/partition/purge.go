package partition

import "context"

// DeleteRecords deletes the records before an offset, and returns the log start offset that there is then, which
// retention may have moved further. No reader on any replica sees them again, whatever the flush mode is; their files go
// with the maintenance that follows. The entry for it takes of the room that is spared for what frees space.
func (p *Partition) DeleteRecords(ctx context.Context, before int64) (logStart int64, err error) {
	if err := p.config.Load().refuseLinked("purge " + p.name); err != nil {
		return 0, err
	}
	b := p.watermarks.Bounds()
	if before < 0 || before > b.HighWatermark {
		return 0, p.reader.outOfRange(before, b)
	}
	if before > b.LogStart {
		if err := p.appender.write(entryMeta{trimTo: before}); err != nil {
			return 0, err
		}
	}
	return p.watermarks.Bounds().LogStart, p.durable.Sync(ctx)
}
